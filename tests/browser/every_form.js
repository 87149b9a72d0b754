// What `every_form.rs` runs in the page.

const general = (path) => path.replace(/\/(workspaces|people)\/[^/]+/, "/$1/*").replace(/\/[a-z]+-[A-Za-z0-9]{16}\b/g, "/*");

// Forms of one kind have the same route and the same fields.
const kindOf = (form, page) => {
  const names = [...form.elements].map((field) => field.name.split(".")[0]).filter(Boolean);
  return `${general(form.getAttribute("action") ?? page)} ${[...new Set(names)].sort()}`;
};
const formsIn = (page) => [...page.querySelectorAll("form[method=post]")];
const formOf = (kind) => formsIn(document).findLast((form) => kindOf(form, location.pathname) === kind);
const buttonOf = (form) => form.querySelector("button:not([type=button], [hidden])");

// Every kind of form that links lead to, with its pages. A selection such as `waiting` would act on the whole scene.
const crawl = async () => {
  const found = {};
  const paths = new Set(["/app/acme"]);
  for (const path of paths) {
    const page = new DOMParser().parseFromString(await (await fetch(path)).text(), "text/html");
    for (const form of formsIn(page)) (found[kindOf(form, path)] ??= []).push(path);
    for (const link of page.querySelectorAll("a[href^='/app/']")) {
      const next = link.getAttribute("href").split(/[?#]/)[0];
      if (!/\/(logs|audit|download|diff|resource|progress|governance)\b|\/changes\/(?!chg-)/.test(next)) paths.add(next);
    }
  }
  return found;
};

// Opens and fills a form. A field that takes no free text needs a value here.
const fill = (form, serial) => {
  const values = { name: `typed-${serial}`, key: `typed_${serial}`, url: "http://127.0.0.1/hook", workspaces: "bystander", confirmation: location.pathname.split("/")[4] };
  if (location.pathname.endsWith("/attach")) values.name = "bystander";
  for (let panel = form.closest("details"); panel; panel = panel.parentElement.closest("details")) panel.open = true;
  const isNew = (field) => !field.value && (field.name in values || field.required || ["comment", "reason", "message", "description", "body", "tags"].includes(field.name));
  for (const field of form.querySelectorAll("input:not([type=hidden]), textarea")) {
    const isBox = ["checkbox", "radio"].includes(field.type);
    if (isBox && !field.checked && (field.required || field.name.startsWith("code."))) field.click();
    // An enabled notification needs a server that answers.
    if (field.name === "enabled" && field.checked) field.click();
    if (!isBox && isNew(field)) {
      field.value = values[field.name] ?? "typed";
      field.dispatchEvent(new Event("input", { bubbles: true }));
    }
  }
  // An editor saves only what was changed.
  const editable = form.querySelector("select[name=access]");
  if (editable) editable.selectedIndex = [...editable.options].findIndex((option) => !option.defaultSelected && option.value !== "custom");
  for (const select of form.querySelectorAll("select:invalid")) select.selectedIndex = 1;
  for (const box of form.elements) if ("choice" in box.dataset && !box.checked) box.click();
};

const typedIn = (form) => [...form.querySelectorAll("input:not([type=hidden], [type=checkbox], [type=radio], [data-private]), textarea")].map((field) => field.value);

const watchReads = () => {
  const read = window.fetch;
  window.reads = 0;
  window.fetch = (...given) => read(...given).finally(() => { window.reads += 1; });
};

const send = (form, times) => {
  if (!form.checkValidity()) throw new Error(`not filled: ${form.querySelector(":invalid").outerHTML}`);
  window.isLeft = true;
  for (let time = 0; time < times; time += 1) setTimeout(() => form.requestSubmit(buttonOf(form)), time * 15);
};
