// @ts-check
/** ui - what the screens are built of. */
import { regionName } from "./api.js";
import { h } from "./dom.js";
import { ago, moment, percent } from "./format.js";

/** @typedef {import("./dom.js").Child} Child */

/** @param {string} title @param {Child} body @param {{actions?: Child, flush?: boolean, key?: string}} [o] */
export const card = (title, body, o = {}) =>
  h("section.card", { key: o.key, role: "group", "aria-label": title }, h("header", null, h("h2", null, title), h("div.row", null, o.actions)),
    h(o.flush ? "div.body.flush" : "div.body", null, body));

/** @param {string} tone good, warn, bad, busy or "" @param {string} text */
export const badge = (tone, text) => h("span.badge", { class: tone }, text);

/** @param {string} tone @param {...Child} children */
export const note = (tone, ...children) => h("div.note", { class: tone, role: tone === "bad" ? "alert" : undefined }, h("div", null, ...children));

/** How a state of MSK's looks. @param {string} state */
export function stateTone(state) {
  if (/^(ACTIVE|RUNNING|COMPLETE|UPDATE_COMPLETE|running|CONNECTED|done)$/.test(state)) return "good";
  if (/FAILED|failed|REMOVED/.test(state)) return "bad";
  if (/AWAY|stopped|HEALING|gone|CORDONED|DRAINED|^(IN_)?MAINTENANCE/.test(state)) return "warn";
  return "busy";
}

/** @param {string} state */
export const stateBadge = (state) => badge(stateTone(state), state.replace(/^AWAY$/, "DISCONNECTED").replace(/^UPDATE_/, "").replace(/_/g, " ").toLowerCase());

/** @param {[string, Child, Child?][]} facts name, value, and a smaller line below */
export const facts = (facts) =>
  h("dl.facts", null, facts.map(([name, value, more]) => h("div", { key: name }, h("dt", null, name), h("dd", null, value, more && h("small", null, more)))));

/** @param {number | undefined} of100 @param {string} label */
export function bar(of100, label) {
  const share = Math.min(100, Math.max(0, of100 || 0));
  return h("span.bar", { class: share >= 90 ? "bad" : share >= 75 ? "warn" : "", share: (share / 100).toFixed(4), role: "img", "aria-label": `${label}: ${percent(of100)}` });
}

/** @param {string | undefined} time */
export const when = (time) => h("time", { datetime: time, title: moment(time) }, ago(time));

/**
 * @template T
 * @typedef {{name: string, of: (row: T) => Child, number?: boolean, wide?: boolean, sort?: (row: T) => any}} Column
 */

/**
 * @template T
 * @param {Column<T>[]} columns @param {T[]} rows
 * @param {{key: (row: T) => string, empty: Child, label: string}} o
 */
export function table(columns, rows, o) {
  if (!rows.length) return h("p.empty", null, o.empty);
  return h("div.scroll", { key: o.label }, h("table.stacked", { role: "table", "aria-label": o.label }, // roles: a phone shows it as a list, which would end them
    h("thead", { role: "rowgroup" }, h("tr", { role: "row" }, columns.map((c) => h("th", { role: "columnheader", scope: "col", class: c.number ? "number" : c.name ? "" : "end" }, c.name || h("span.hidden", null, "Actions"))))),
    h("tbody", { role: "rowgroup" }, rows.map((row) => h("tr", { role: "row", key: o.key(row) },
      columns.map((c) => h("td", { role: "cell", class: c.number ? "number" : c.wide ? "wide" : c.name ? "" : "end", "data-label": c.name }, h("div", null, c.of(row)))))))));
}

/** @type {(tone: string, text: string) => void} */
let sayNow = () => {};
/** @param {(tone: string, text: string) => void} how */
export const setSay = (how) => {
  sayNow = how;
};
/** Says something to whoever sees and to whoever listens. @param {string} tone @param {string} text */
export const say = (tone, text) => sayNow(tone, text);

/** @param {string} text @param {string} [what] */
export function copyButton(text, what = "Copy") {
  return h("button.tiny", { type: "button", "aria-label": what === "Copy" ? "Copy" : `Copy ${what}`, onclick: async () => {
    try {
      await navigator.clipboard.writeText(text);
      say("good", "Copied.");
    } catch (e) {
      say("bad", "Could not copy: the browser denied access to the clipboard.");
    }
  } }, "Copy");
}

/** One line with a button to copy it. @param {string} text @param {string} what */
export const one = (text, what) => h("div.one", null, h("code", { title: text }, text), copyButton(text, what));

/** @param {string} text @param {string} what */
export const code = (text, what) => h("div.copied", null, h("pre.code", { tabindex: "0", role: "group", "aria-label": what }, h("code", null, text)), copyButton(text, what));

/** @param {string[]} names @param {string} now @param {(name: string) => void} choose @param {string} label */
export const tabs = (names, now, choose, label) =>
  h("div.tabs", { role: "tablist", "aria-label": label }, names.map((name, i) => h("button", {
    type: "button", role: "tab", key: name, "aria-selected": String(name === now), tabindex: name === now ? "0" : "-1", onclick: () => choose(name),
    onkeydown: (/** @type {KeyboardEvent} */ e) => {
      const step = e.key === "ArrowRight" ? 1 : e.key === "ArrowLeft" ? -1 : 0;
      if (!step) return;
      const next = /** @type {HTMLElement} */ (e.currentTarget).parentElement?.children[(i + step + names.length) % names.length];
      choose(names[(i + step + names.length) % names.length]);
      /** @type {HTMLElement} */ (next)?.focus();
    } }, name)));

/** What the chosen one of `tabs` shows. @param {string} now @param {...Child} children */
export const panel = (now, ...children) => h("div.stack.tight", { role: "tabpanel", "aria-label": now }, ...children);

/** @param {string} label @param {Record<string, any>} props of the input @param {string} [hint] */
export const field = (label, props, hint) =>
  h("label.field", null, h("span", null, label), h(props.rows ? "textarea" : "input", { autocomplete: "off", spellcheck: "false", ...props }), hint && h("small", null, hint));

/** @param {string} label @param {Record<string, any>} props of the select @param {[string, string][]} options value and text @param {string} [initial] @param {string} [hint] */
export const select = (label, props, options, initial, hint) =>
  h("label.field", null, h("span", null, label), h("select", props, options.map(([id, text]) => h("option", { key: id, value: id, selected: id === initial || undefined }, text))), hint && h("small", null, hint));

/** @param {string} name @param {string} id @param {Child} text @param {string} hint @param {boolean} [checked] */
export const checkbox = (name, id, text, hint, checked) =>
  h("label.check", null, h("input", { type: "checkbox", name, value: id, checked }), h("span", null, text, hint && h("small.hint", null, ` ${hint}`)));

/** @param {string} title @param {...Child} children */
export const choices = (title, ...children) => h("fieldset.stack.tight", null, h("legend", null, title), ...children);

/** A refusal in place of what could not be shown. @param {any} e */
export const refused = (e) => note(e.forbidden ? "" : "bad", e.forbidden ? "You do not have permission to view this. " : "", e.message);

/** The calls of a screen. @param {string[]} asked */
const asCalls = (asked) => [`# Sign these requests with AWS Signature Version 4 (service kafka, region ${regionName()}).`,
  ...[...new Set(asked)].filter((path) => !/[?&](after|nextToken)=/.test(path)).sort().map((path) => `GET ${location.origin}${path}`)].join("\n");

/** The same as commands. @param {Record<string, string>} given text by tool @param {{ui: any, asked: string[], redraw: () => void}} ctx */
export function asCommands(given, ctx) {
  /** @type {Record<string, string>} */
  const commands = ctx.asked.length ? { ...given, "REST API": asCalls(ctx.asked) } : given, names = Object.keys(commands);
  const now = names.includes(ctx.ui.tool) ? ctx.ui.tool : names[0];
  return h("details.card", { key: "as-commands" }, h("summary", null, "Equivalent commands"), h("div.stack", null,
    tabs(names, now, (name) => { ctx.ui.tool = name; ctx.redraw(); }, "Tool"), panel(now, code(commands[now], `commands for ${now}`))));
}
