// Keeps what is shown up to date. Without it everything can be read and decided all the same.
"use strict";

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
const tellTimes = (within = document) => {
  for (const time of within.querySelectorAll("time")) {
    const at = new Date(time.dateTime);
    time.title ||= at.toLocaleString();
    const words = at > Date.now() ? ahead(at) : ago(at);
    if (time.textContent !== words) time.textContent = words;
  }
};

// Parts of the page that follow the daemon: read again when something has changed, and replaced if they differ.
const shown = new Map();
for (const part of document.querySelectorAll("[data-live]")) shown.set(part.id, part.innerHTML);

const typed = (part) => [...part.querySelectorAll("details[open]")].map((open) => {
  const summary = open.querySelector("summary").textContent;
  const fields = [...open.querySelectorAll("input[id]:not([type=radio]), textarea[id]")].map((field) => [field.id, field.value, field.checked]);
  return { id: open.id, summary, fields };
});
const putBack = (part, was) => {
  for (const { id, summary, fields } of was) {
    const all = [...part.querySelectorAll("details")];
    const open = all.find((one) => (id ? one.id === id : one.querySelector("summary").textContent === summary));
    if (!open) continue;
    open.open = true;
    for (const [field, value, checked] of fields) {
      const there = open.querySelector(`#${CSS.escape(field)}`);
      if (there) Object.assign(there, { value, checked });
    }
  }
};
const update = (id, html) => {
  if (html === undefined || html === shown.get(id)) return;
  const part = document.getElementById(id), was = typed(part), focused = document.activeElement?.id;
  const scrolled = [...part.querySelectorAll("ul[id]")].map((list) => [list.id, list.scrollTop]);
  const { scrollX, scrollY } = window, height = part.offsetHeight;
  shown.set(id, html);
  part.innerHTML = html;
  putBack(part, was);
  for (const [list, top] of scrolled) document.getElementById(list)?.scrollTo(0, top);
  if (part.offsetHeight === height && window.scrollY !== scrollY) scrollTo(scrollX, scrollY);
  if (focused && document.activeElement === document.body) document.getElementById(focused)?.focus({ preventScroll: true });
};

// The form of a change keeps its plans. Newer ones are only announced.
const plansIn = (page) => page.querySelector("[data-plans]")?.dataset.plans.match(/\S+/g) ?? [];
const plans = new Set(plansIn(document)), selection = document.getElementById("selection");
if (selection) {
  const count = () => {
    const selected = selection.querySelectorAll(":checked").length;
    const left = selection.querySelectorAll("[data-confirmable]:not(:checked)").length;
    for (const label of selection.querySelectorAll("[data-selected]")) label.textContent = selected ? ` ${selected} plan${selected > 1 ? "s" : ""}` : "";
    for (const button of selection.querySelectorAll("[value=confirm], [value=discard]")) button.disabled = !selected;
    for (const part of selection.querySelectorAll("[data-of]")) part.hidden = !document.getElementById(part.dataset.of)?.checked;
    for (const note of selection.querySelectorAll("[data-left-out]")) {
      note.hidden = !left;
      note.textContent = selected ? `This leaves out ${left} that you have not selected.` : "Select the plans first, with the boxes beside their workspaces below.";
    }
  };
  for (const words of selection.querySelectorAll("[data-unscripted]")) words.remove();
  for (const group of selection.querySelectorAll(".group")) {
    const boxes = [...group.querySelectorAll("input")], plain = boxes.filter((box) => !("remarked" in box.dataset));
    if (plain.length < 2) continue;
    const toggle = Object.assign(document.createElement("button"), { type: "button", textContent: "Select all or none" });
    toggle.onclick = () => {
      const selects = !boxes.some((box) => box.checked);
      for (const box of selects ? plain : boxes) box.checked = selects;
      count();
    };
    group.querySelector("h2, h3").append(toggle);
  }
  selection.addEventListener("change", count);
  count();
}

const connection = document.getElementById("connection");
let reading = false, again = false;
const refresh = async () => {
  if (reading) { again = true; return; }
  reading = true;
  try {
    do {
      again = false;
      const answer = await fetch(document.body.dataset.refresh ?? location.href, { headers: { accept: "text/html" } });
      if (answer.redirected && new URL(answer.url).pathname === "/app/sign-in") return location.reload();
      if (!claimed) connection.hidden = answer.status < 500;
      if (!answer.ok) break;
      const page = new DOMParser().parseFromString(await answer.text(), "text/html");
      document.title = page.title;
      if (plansIn(page).some((plan) => !plans.has(plan))) document.getElementById("newer-plans").hidden = false;
      for (const id of shown.keys()) update(id, page.getElementById(id)?.innerHTML);
      // a stage that has begun has a log of its own
      const log = page.getElementById("logs"), old = document.getElementById("logs");
      const stream = (of) => of?.querySelector("[data-older]")?.dataset.older;
      if (log && stream(log) !== stream(old)) {
        if (old) old.replaceWith(log); else document.getElementById("moments").before(log);
        follow();
      }
      tellTimes();
    } while (again);
  } catch { if (!claimed) connection.hidden = false; } finally { reading = false; }
};

// Over HTTP/1.1 all tabs share six connections, and each stream occupies one. So only the tab that was used last holds
// streams, and the others poll. Shared workers are not on every phone, and Web Locks need HTTPS.
const tabs = new BroadcastChannel("streams"), openers = new Map(), sources = new Map();
// When this tab claimed the streams, or 0 if another has them.
let claimed = 0;
const disconnect = (name) => { sources.get(name)?.close(); sources.delete(name); };
const connect = (name) => {
  // A browser does not retry after an error status, such as a proxy's 502.
  if (sources.get(name)?.readyState === EventSource.CLOSED) disconnect(name);
  if (openers.has(name) && !sources.has(name)) sources.set(name, openers.get(name)());
};
const unsubscribe = (name) => { disconnect(name); openers.delete(name); };
const subscribe = (name, opener) => { openers.set(name, opener); if (claimed) connect(name); };
const release = () => { claimed = 0; for (const name of openers.keys()) disconnect(name); };
const claim = () => {
  if (document.hidden || !openers.size) return;
  tabs.postMessage(claimed = Date.now());
  for (const name of openers.keys()) connect(name);
};
tabs.onmessage = ({ data }) => { if (data >= claimed) release(); };
for (const event of ["pageshow", "focus", "visibilitychange"]) addEventListener(event, claim);
addEventListener("pagehide", release);

const { events, run, workspace, pace } = document.body.dataset;
let timer;
// A page that is costly to render is read at most once in `pace` milliseconds.
let readAt = 0;
const soon = () => {
  clearTimeout(timer);
  timer = setTimeout(() => { readAt = Date.now(); refresh(); }, pace ? Math.max(0, readAt + Number(pace) - Date.now()) : 60);
};
if (events) subscribe("changes", () => {
  const source = new EventSource(events);
  source.addEventListener("change", (event) => {
    const change = JSON.parse(event.data);
    if (run ? !change.run || change.run === run : !workspace || change.workspace === workspace) soon();
  });
  // The stream starts at the present, so it lacks the changes since the page was rendered.
  source.onopen = () => { connection.hidden = true; soon(); };
  source.onerror = () => { connection.hidden = false; };
  return source;
});

let ticks = 0;
setInterval(() => {
  const polls = !claimed && !document.hidden;
  // Every 15 seconds in any case: what a run waits for changes with other runs, and a hidden tab shows its title.
  if (events && (++ticks % 5 === 0 || polls)) refresh();
  if (claimed) connect("changes");
  if (claimed || polls) connect("log");
}, 3000);

// An apply's progress changes without events, so it is polled while the apply runs.
const pollProgress = async () => {
  const source = () => document.querySelector("#progress [data-poll]")?.dataset.poll;
  if (source() && !document.hidden) {
    const html = await fetch(source()).then((answer) => answer.ok && !answer.redirected && answer.text()).catch(() => null);
    // The apply may have ended in the meantime.
    if (html && source()) update("progress", html);
  }
  setTimeout(pollProgress, claimed ? 1000 : 3000);
};
if (shown.has("progress")) setTimeout(pollProgress, 1000);

// A log: its end is followed until somebody scrolls away from it, and what is before it comes when it is scrolled to.
// So many lines of one are held at most while it is followed, and twice as many for who reads farther up.
const MOST = 5000;
const follow = () => {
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
follow();
claim();

// What is folded out is fetched when it is opened.
document.addEventListener("toggle", async (event) => {
  const { open, dataset } = event.target;
  if (!open || !dataset?.from) return;
  const from = dataset.from;
  delete dataset.from;
  const answer = await fetch(from).catch(() => null);
  if (!answer?.ok) return;
  const page = new DOMParser().parseFromString(await answer.text(), "text/html");
  event.target.querySelector("summary").nextElementSibling.replaceWith(...page.getElementById("values").childNodes);
}, true);

tellTimes();
setInterval(tellTimes, 5000);
