// Brings the page in line with a newer copy from the daemon. Only what differs between the daemon's two copies is touched, so that
// text being typed, the focus, ticks and open panels stay as the user left them.

// For each node of the page, the daemon's copy of it.
const sources = new WeakMap();
const has = (node, mark) => node.nodeType === Node.ELEMENT_NODE && mark in node.dataset;

export const remember = (node, source = node.cloneNode(true)) => {
  sources.set(node, source);
  if (!has(node, "kept")) node.childNodes.forEach((child, index) => remember(child, source.childNodes[index]));
  return node;
};

// A panel is never reused for another form, nor a log for another stage.
const keyOf = (node) => {
  if (node.nodeType !== Node.ELEMENT_NODE) return node.nodeName;
  const form = node.matches("form") ? node : node.matches("details") && node.querySelector("form");
  return [node.nodeName, node.getAttribute("id"), node.getAttribute("name"), node.dataset.older, form && form.getAttribute("action")].join(" ");
};

export const patch = (node, source) => {
  const old = sources.get(node);
  if (has(node, "kept") || old.isEqualNode(source)) return;
  sources.set(node, source);
  if (node.nodeType !== Node.ELEMENT_NODE) { node.nodeValue = source.nodeValue; return; }
  for (const name of new Set([...old.getAttributeNames(), ...source.getAttributeNames()])) {
    const value = source.getAttribute(name);
    // The daemon opens a panel only once, after a refusal.
    if (value === old.getAttribute(name) || (name === "open" && node.matches(".drop"))) continue;
    if (name === "value" && node.matches("input:not([type])")) continue;
    if (value === null) node.removeAttribute(name); else node.setAttribute(name, value);
  }
  if (!node.matches("textarea")) patchChildren(node, source);
};

const patchChildren = (parent, source) => {
  const unused = new Map();
  for (const node of [...parent.childNodes].filter((child) => !has(child, "added")).reverse()) {
    const key = sources.has(node) && keyOf(sources.get(node));
    if (unused.has(key)) unused.get(key).push(node); else unused.set(key, [node]);
  }
  const wanted = [...source.childNodes].map((copy) => {
    const node = unused.get(keyOf(copy))?.pop();
    if (node) patch(node, copy);
    return node ?? remember(document.importNode(copy, true), copy);
  });
  for (const node of [...unused.values()].flat()) node.remove();
  let at = parent.firstChild;
  for (const node of wanted) {
    // Moving an element would take the focus from it, so what is in its way moves instead.
    const stays = node.parentNode === parent && node.nodeType === Node.ELEMENT_NODE;
    while (at && at !== node && (has(at, "added") || (stays && (at.nodeType === Node.TEXT_NODE || node.contains(document.activeElement))))) {
      const passed = at;
      at = at.nextSibling;
      if (!has(passed, "added")) passed.remove();
    }
    if (at === node) at = at.nextSibling; else parent.insertBefore(node, at);
  }
};
