// Keeps what is shown up to date. Without it everything can be read and decided all the same.
import * as forms from "./forms.js";
import { follow } from "./log.js";
import { patch, remember } from "./patch.js";
import { claim, claimed, connect, subscribe } from "./streams.js";
import { tellTimes } from "./times.js";

const { events, workspace, pace } = document.body.dataset;
const main = document.getElementById("main");
const connection = document.getElementById("connection");
const parsed = (html) => new DOMParser().parseFromString(html, "text/html");
if (events) remember(main);

const show = (change) => {
  forms.changing(change);
  follow();
  tellTimes();
};

let isReading = false, isDue = false, readAt = 0, took = 0, timer;
const refresh = async () => {
  if (isReading || forms.isSending()) { isDue = true; return; }
  [isReading, isDue] = [true, false];
  const started = Date.now();
  try {
    const answer = await fetch(location.href, { headers: { accept: "text/html" } });
    if (forms.isSending()) return;
    if (answer.redirected && new URL(answer.url).pathname === "/app/sign-in") {
      forms.keepTyped();
      const address = new URL(location.href);
      address.searchParams.set("done", "resumed");
      return location.replace(address);
    }
    if (!claimed) connection.hidden = answer.status < 500;
    // The page has gone, or the user may no longer see it.
    if ([403, 404].includes(answer.status)) return location.reload();
    if (!answer.ok) return;
    const page = parsed(await answer.text());
    if (forms.isSending()) return;
    document.title = page.title;
    show(() => patch(main, page.getElementById("main")));
  } catch { if (!claimed) connection.hidden = false; } finally {
    [isReading, readAt, took] = [false, Date.now(), Date.now() - started];
    if (isDue) soon();
  }
};

// A page that is costly to render is read less often.
const soon = () => {
  timer ??= setTimeout(() => { timer = undefined; refresh(); }, Math.max(60, readAt + Math.max(Number(pace ?? 0), 3 * took) - Date.now()));
};
if (events) subscribe("changes", () => {
  const source = new EventSource(events);
  source.addEventListener("change", (event) => { if (!workspace || JSON.parse(event.data).workspace === workspace) soon(); });
  // The stream starts at the present, so it lacks the changes since the page was rendered.
  source.onopen = () => { connection.hidden = true; soon(); };
  source.onerror = () => { connection.hidden = false; };
  return source;
});

setInterval(() => {
  // Not everything has an event: a comment, a freeze or a run in another workspace. A hidden tab shows only its title.
  const pause = document.hidden ? 15000 : Math.max(1500, 20 * took);
  if (events && Date.now() - readAt >= Math.min(15000, pause)) refresh();
  if (claimed) connect("changes");
  if (!document.hidden || claimed) connect("log");
}, 3000);

// An apply's progress changes without events, so it is polled while the apply runs.
const pollProgress = async () => {
  const source = () => document.querySelector("#progress [data-poll]")?.dataset.poll;
  if (source() && !document.hidden) {
    const html = await fetch(source()).then((answer) => answer.ok && !answer.redirected && answer.text()).catch(() => null);
    // The apply may have ended in the meantime.
    if (html && source()) show(() => patch(document.getElementById("progress"), parsed(`<div id="progress">${html}</div>`).body.firstChild));
  }
  setTimeout(pollProgress, claimed ? 1000 : 3000);
};
if (events && document.getElementById("progress")) setTimeout(pollProgress, 1000);

// What is folded out is fetched when it is opened.
document.addEventListener("toggle", async (event) => {
  const { open, dataset } = event.target;
  if (!open || !dataset?.from) return;
  const from = dataset.from;
  delete dataset.from;
  const answer = await fetch(from).catch(() => null);
  if (!answer?.ok) return;
  const page = parsed(await answer.text());
  event.target.querySelector("summary").nextElementSibling.replaceWith(...page.getElementById("values").childNodes);
}, true);

forms.start();
follow();
claim();
tellTimes();
setInterval(tellTimes, 5000);
