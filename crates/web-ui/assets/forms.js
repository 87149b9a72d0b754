// Keeps what the user has chosen and typed, and keeps a form from changing under their hand.

const stored = (key) => JSON.parse(sessionStorage.getItem(`${key} ${location.pathname}`) ?? "null");
const store = (key, value) => sessionStorage.setItem(`${key} ${location.pathname}`, JSON.stringify(value));
const all = (css, within = document) => [...within.querySelectorAll(css)];

// The boxes that the user has set, by their IDs, on any page. They outlast Back, a reload and a decision on other boxes.
const choices = () => JSON.parse(sessionStorage.getItem("choices") ?? "{}");
const remember = (boxes, isChecked) => {
  if (boxes.length) sessionStorage.setItem("choices", JSON.stringify({ ...choices(), ...Object.fromEntries(boxes.map((box) => [box.id, isChecked])) }));
};
const known = new Set(all("[data-choice]").map((box) => box.id));
let isReading = false;
for (const event of ["scroll", "click", "keydown"]) addEventListener(event, () => { isReading = true; }, { passive: true });

const boxesOf = (form) => [...form.elements].filter((field) => "choice" in field.dataset);
const showChoices = () => {
  // A plan starts unselected if it arrives where the user may have read past it, or replaces one that the user left out.
  const leftOut = new Set(stored("left-out"));
  const earlier = choices();
  remember(all("[data-choice]").filter((box) => !(box.id in earlier) && ((!known.has(box.id) && isReading) || leftOut.has(box.dataset.choice))), false);
  const chosen = choices();
  for (const box of all("[data-choice]")) {
    known.add(box.id);
    if (!(box.id in chosen)) continue;
    box.checked = chosen[box.id];
    if (box.dataset.choice) leftOut[box.checked ? "delete" : "add"](box.dataset.choice);
  }
  store("left-out", [...leftOut]);
  for (const words of all("[data-unscripted]")) words.hidden = true;
  for (const toggle of all("[data-toggle]")) toggle.hidden = all("[data-choice]:not([data-remarked])", toggle.closest(".group, .boxes")).length < 2;
  for (const part of all("[data-of]")) part.hidden = !document.getElementById(part.dataset.of)?.checked;
  for (const form of all("form:has([data-needs-selection])")) {
    const boxes = boxesOf(form);
    const selected = boxes.filter((box) => box.checked).length;
    for (const label of all(`[data-selected=${form.id}]`)) label.textContent = selected ? ` ${selected} plan${selected > 1 ? "s" : ""}` : "";
    form.querySelector("[data-needs-selection]").disabled = !selected;
    for (const note of all("[data-left-out]", form)) {
      note.hidden = selected === boxes.length;
      note.textContent = selected ? `This leaves out ${boxes.length - selected} that you have not selected.` : "Select the plans first, with the boxes beside their workspaces below.";
    }
  }
};
const choose = (boxes, isChecked) => {
  remember(boxes, isChecked);
  showChoices();
};
addEventListener("change", ({ target }) => { if ("choice" in target.dataset) choose([target], target.checked); });
addEventListener("click", (event) => {
  // The second click of a double click can land on a button of the next page.
  if (event.detail > 1 && event.target.closest("button")?.type === "submit") event.preventDefault();
  if (!event.target.matches("[data-toggle]")) return;
  const boxes = all("[data-choice]", event.target.closest(".group, .boxes"));
  const selects = !boxes.some((box) => box.checked);
  choose(selects ? boxes.filter((box) => !("remarked" in box.dataset)) : boxes, selects);
});

// What is typed survives a sign-in, except for secrets.
const FIELDS = "form[method=post] :is(input:not([type=hidden], [data-choice]), textarea, select):not([data-private], [data-added] *)";
const nameOf = (field) => `${field.form.getAttribute("action")} ${field.name} ${field.type === "radio" ? field.value : ""}`;
const edited = new WeakSet();
addEventListener("input", ({ target }) => edited.add(target));
export const keepTyped = () => {
  store("typed", all(FIELDS).filter((field) => edited.has(field)).map((field) => [nameOf(field), field.value, field.checked]));
};
const restoreTyped = () => {
  for (const [name, value, checked] of stored("typed") ?? []) {
    const field = all(FIELDS).find((one) => nameOf(one) === name);
    if (!field) continue;
    edited.add(Object.assign(field, { value, checked }));
    for (let panel = field.closest("details"); panel; panel = panel.parentElement.closest("details")) panel.open = true;
  }
};

// While a form is on its way, the page stays as it was sent.
let sentAt = 0;
export const isSending = () => Date.now() - sentAt < 15000;
addEventListener("submit", ({ target }) => {
  if (target.getAttribute("method") !== "post") return;
  sentAt = Date.now();
  keepTyped();
});
addEventListener("pageshow", () => { sentAt = 0; showChoices(); });

// What a form tells the daemon that it has shown.
const claims = (form) => [...form.elements].filter((field) => field.name !== "once" && (field.type === "hidden" || ("choice" in field.dataset && field.checked))).map((field) => `${field.name}=${field.value}`);
const visibleButton = (form) => all("button:not([type=button], [hidden])", form).find((button) => !button.closest("details:not([open])"));

// Makes a change of the page. A form in view that would then do something else must be read again before it is sent.
export const changing = (change) => {
  const before = all("form[method=post]").filter(visibleButton).map((form) => [form, new Set(claims(form))]);
  change();
  showChoices();
  for (const [form, shown] of before) {
    const button = form.isConnected && visibleButton(form);
    if (!button || claims(form).every((claim) => shown.has(claim))) continue;
    form.querySelector(".recheck")?.remove();
    const label = Object.assign(document.createElement("label"), { className: "notice recheck", role: "alert" });
    label.dataset.added = "";
    label.append(Object.assign(document.createElement("input"), { type: "checkbox", required: true }), " This changed while it was open. I have read it again.");
    button.before(label);
  }
};

export const start = () => {
  const address = new URL(location.href);
  if (["ended", "resumed"].includes(address.searchParams.get("done"))) restoreTyped();
  store("typed", null);
  // A reload shows the outcome of a form no more, except that a refused editor keeps its values.
  if (address.searchParams.has("done") && !document.getElementById("editor")) {
    address.searchParams.delete("done");
    history.replaceState(null, "", address);
  }
  showChoices();
};
