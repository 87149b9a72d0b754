// Moments as how long ago they were.
const ago = (then) => {
  const seconds = Math.max(0, (Date.now() - then) / 1000);
  if (seconds < 5) return "just now";
  if (seconds < 60) return `${Math.floor(seconds)}s ago`;
  if (seconds < 3600) return `${Math.floor(seconds / 60)}m ago`;
  if (seconds < 172800) return `${Math.floor(seconds / 3600)}h ago`;
  return `${Math.floor(seconds / 86400)}d ago`;
};
const ahead = (at) => (at - Date.now() > 86400000 ? at.toLocaleDateString() : at.toLocaleTimeString());
export const tellTimes = (within = document) => {
  for (const time of within.querySelectorAll("time")) {
    const at = new Date(time.dateTime);
    time.title = at.toLocaleString();
    const words = at > Date.now() ? ahead(at) : ago(at);
    if (time.textContent !== words) time.textContent = words;
  }
};
