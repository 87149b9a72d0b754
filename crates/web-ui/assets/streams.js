// Over HTTP/1.1 all tabs share six connections, and each stream occupies one. So only the tab that was used last holds
// streams, and the others poll. Shared workers are not on every phone, and Web Locks need HTTPS.
const tabs = new BroadcastChannel("streams"), openers = new Map(), sources = new Map();
// When this tab claimed the streams, or 0 if another has them.
export let claimed = 0;
const disconnect = (name) => { sources.get(name)?.close(); sources.delete(name); };
export const connect = (name) => {
  // A browser does not retry after an error status, such as a proxy's 502.
  if (sources.get(name)?.readyState === EventSource.CLOSED) disconnect(name);
  if (openers.has(name) && !sources.has(name)) sources.set(name, openers.get(name)());
};
export const unsubscribe = (name) => { disconnect(name); openers.delete(name); };
export const subscribe = (name, opener) => { openers.set(name, opener); if (claimed) connect(name); };
const release = () => { claimed = 0; for (const name of openers.keys()) disconnect(name); };
export const claim = () => {
  if (document.hidden || !openers.size) return;
  tabs.postMessage(claimed = Date.now());
  for (const name of openers.keys()) connect(name);
};
tabs.onmessage = ({ data }) => { if (data >= claimed) release(); };
for (const event of ["pageshow", "focus", "visibilitychange"]) addEventListener(event, claim);
addEventListener("pagehide", release);
