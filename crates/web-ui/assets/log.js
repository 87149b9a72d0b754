import { claimed, subscribe, unsubscribe } from "./streams.js";

// A log: its end is followed until somebody scrolls away from it, and what is before it comes when it is scrolled to.
// So many lines of one are held at most while it is followed, and twice as many for who reads farther up.
const MOST = 5000;
export const follow = () => {
  const log = document.getElementById("log");
  if (!log || log.dataset.followed) return;
  log.dataset.followed = "yes";
  unsubscribe("log");
  const atEnd = () => log.scrollHeight - log.scrollTop - log.clientHeight < 40;
  let sticks = !location.hash.startsWith("#b") && !new URLSearchParams(location.search).has("at");
  const toEnd = () => { if (sticks) log.scrollTop = log.scrollHeight; };
  toEnd();
  log.addEventListener("scroll", () => { sticks = atEnd(); }, { passive: true });
  log.addEventListener("click", (event) => {
    const line = event.target.closest("p");
    if (line && !String(getSelection())) history.replaceState(null, "", `#${line.id}`);
  });

  // in place of the lines that are too far from who reads, a link to them
  const cutEnd = () => {
    if (log.childElementCount <= 2 * MOST) return;
    unsubscribe("log");
    const newer = log.querySelector(".newer") ?? document.createElement("a");
    newer.remove();
    newer.className = "newer";
    newer.textContent = "Later lines";
    while (log.childElementCount >= 2 * MOST) {
      newer.href = `${log.dataset.older.replace(/\/part$/, "")}?at=${log.lastElementChild.id.slice(1)}`;
      log.lastElementChild.remove();
    }
    log.append(newer);
  };

  const older = log.querySelector(".older");
  if (older && log.dataset.older) {
    const fetchOlder = async (event) => {
      event?.preventDefault();
      if (older.dataset.busy) return;
      older.dataset.busy = "yes";
      const first = older.nextElementSibling, start = first ? first.id.slice(1) : log.dataset.start;
      const lines = await fetch(`${log.dataset.older}?before=${start}`).then((answer) => answer.ok && answer.text()).catch(() => null);
      delete older.dataset.busy;
      // Following the end may have removed the line that these precede.
      if (!lines || (first && !first.isConnected)) return;
      // Measured, because the browser's scroll anchoring may already have kept the position.
      const top = () => first?.getBoundingClientRect().top ?? 0, before = top();
      older.insertAdjacentHTML("afterend", lines);
      if (older.nextElementSibling?.id === "b0") older.remove();
      log.scrollTop += top() - before;
      cutEnd();
    };
    older.addEventListener("click", fetchOlder);
    const fetchAtTop = () => older.isConnected && log.scrollTop < 40 && !sticks && fetchOlder();
    new IntersectionObserver(([seen]) => seen.isIntersecting && fetchAtTop(), { root: log }).observe(older);
    // The observer is silent if the reader is back at the top before the next frame.
    log.addEventListener("scroll", fetchAtTop, { passive: true });
  }

  if (!log.dataset.stream) return;
  const address = new URL(log.dataset.stream, location.href);
  const add = (event) => {
    if (event.lastEventId) address.searchParams.set("from", event.lastEventId);
    log.insertAdjacentHTML("beforeend", event.data);
    // who reads at the end has no use for what was long ago
    if (sticks) while (log.childElementCount > MOST) log.querySelector("p").remove();
    else cutEnd();
    toEnd();
  };
  subscribe("log", () => {
    const source = new EventSource(address);
    source.addEventListener("lines", add);
    source.addEventListener("end", (event) => { add(event); unsubscribe("log"); });
    // A polling tab only catches up.
    source.onopen = () => setTimeout(() => claimed || source.close(), 300);
    return source;
  });
};
