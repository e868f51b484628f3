// @ts-check
/** main - who is signed in, which screen is shown, and when it asks klammd again. */
import * as api from "./api.js";
import { h, render } from "./dom.js";
import { duration } from "./format.js";
import { signOuts } from "./session.js";
import { note, refused, setSay } from "./ui.js";
import { screens } from "./screens/all.js";

/**
 * What a screen gets. `ui` is its own, for as long as it is shown.
 * @typedef {{
 *   params: string[], query: URLSearchParams, name: string, arn: string, cluster: any, ui: any, data: any, error: any,
 *   asked: string[], redraw: () => void, reload: () => Promise<void>, may: (operation: string) => boolean,
 * }} Context
 * @typedef {{
 *   title: (ctx: Context) => string, load: (ctx: Context) => Promise<any>,
 *   view: (ctx: Context) => import("./dom.js").Child, calls: number, label?: string,
 * }} Screen   calls: how many `load` makes
 */

/** A page at rest asks no more often than this, all calls together. */
const CALLS_A_MINUTE = 24;
const SOONEST_MS = 5000, BUSY_MS = 1500;
/** A slow disk delays signing in by at most this long. */
const STORAGE_WAIT_MS = 1000;

/** @type {{clusters: any[], permissions: Set<string> | null, allowedOn: string | null, caller: string, screen: Screen | null, ctx: Context | null, signing: any}} */
const state = { clusters: [], permissions: null, allowedOn: null, caller: "", screen: null, ctx: null, signing: {} };
let timer = 0;
/** The page was opened by a link of `klamm console`. */
const arrived = /^#link=([0-9a-f]+)$/.exec(location.hash);
/** The page is signing in without the form: by a link, or with a stored session. */
let automatic = true;
let turn = 0; // of what was asked for before is not shown any more

document.getElementById("begin")?.remove(); // what is seen until this runs
const page = document.createElement("div");
const live = document.createElement("div");
live.className = "toast";
live.setAttribute("role", "status");
document.body.append(page, live);

setSay((tone, text) => {
  render(live, note(tone, text));
  clearTimeout(state.signing.toast);
  state.signing.toast = setTimeout(() => render(live), tone === "warn" ? 30000 : 5000);
});

/** "#/clusters/orders/topics?search=a" */
function route() {
  const [path, query] = location.hash.replace(/^#\/?/, "").split("?");
  const parts = path.split("/").filter(Boolean).map(decodeURIComponent);
  return { parts, query: new URLSearchParams(query || "") };
}

/** @param {string[]} parts @returns {{screen: Screen, name: string, params: string[]}} */
function find(parts) {
  const [area, name, tab, ...more] = parts;
  if (area === "clusters" && name) {
    const screen = screens.cluster[(more.length ? `${tab}/` : tab || "summary")];
    return { screen: screen || screens.global.lost, name, params: more };
  }
  return { screen: screens.global[name ? `${area}/` : area || "overview"] || screens.global.lost, name: "", params: parts.slice(1) };
}

const showsCluster = () => state.ctx?.name || "";

async function learnClusters() {
  state.clusters = (await api.all("/api/v2/clusters", "clusterInfoList")).sort((a, b) => a.clusterName.localeCompare(b.clusterName));
}

/** On this cluster; "": on none. @param {string} arn */
async function learnPermissions(arn) {
  const answer = await api.get(api.target("/klamm/v1/permissions", [], { clusterArn: arn }), { aside: true });
  state.permissions = new Set(answer.operations);
  state.caller = answer.callerArn;
  state.allowedOn = arn;
}

/** Asks for what the screen shows, then again when its time has come. */
async function load() {
  const now = ++turn, { screen, ctx } = state;
  clearTimeout(timer);
  if (!screen || !ctx || !api.accessKeyId()) return;
  const asked = api.listen();
  try {
    [ctx.data] = await Promise.all([screen.load(ctx), state.allowedOn === ctx.arn || learnPermissions(ctx.arn)]);
    ctx.error = null;
    ctx.asked = asked;
  } catch (e) {
    ctx.error = e;
    if (e instanceof api.Refusal && e.keyIsOver) {
      if (api.accessKeyId()) leave("own", whyOut(e));
      return;
    }
    if (!(e instanceof api.Refusal)) console.error(e);
  }
  if (now !== turn) return;
  draw();
  plan();
}

function plan() {
  const { screen, ctx } = state;
  clearTimeout(timer);
  if (document.hidden || !screen || !ctx) return;
  const rest = Math.max(SOONEST_MS, (screen.calls * 60000) / CALLS_A_MINUTE);
  timer = window.setTimeout(load, ctx.data?.busy || api.lostSince() ? BUSY_MS : rest);
}

async function go() {
  const { parts, query } = route();
  const { screen, name, params } = find(parts);
  if (name && !state.signing.busy && !state.clusters.some((c) => c.clusterName === name)) {
    const hash = location.hash;
    await learnClusters().catch(() => {}); // The cluster may have been created after this page was loaded.
    if (location.hash !== hash || !api.accessKeyId()) return;
  }
  const before = state.ctx;
  const cluster = state.clusters.find((c) => c.clusterName === name);
  const arn = cluster?.clusterArn || "";
  /** @type {Context} */
  const ctx = { params, query, name, arn, cluster, ui: {}, data: null, error: null, asked: [], redraw: draw, reload: load, may: (o) => !!state.permissions?.has(o) };
  if (name && !cluster) {
    ctx.error = new api.Refusal(404, "NotFoundException", `Cluster ${name} was not found.`);
    ctx.data = null;
  }
  const same = before && state.screen === screen && before.name === name && before.params.join("/") === params.join("/");
  if (same) Object.assign(ctx, { ui: before.ui, data: before.data, asked: before.asked });
  state.screen = screen;
  state.ctx = ctx;
  document.title = `${screen.title(ctx)} - klamm`;
  draw();
  if (!same) {
    window.scrollTo(0, 0);
    document.querySelector("nav [aria-current]")?.scrollIntoView({ block: "nearest", inline: "center" });
    if (before) document.querySelector("main")?.focus();
  }
  if (ctx.error) return;
  await load();
}

/** @param {Parameters<typeof api.signOut>[0]} removal @param {string} [why] */
async function leave(removal, why) {
  const removed = api.signOut(removal);
  clearTimeout(timer);
  Object.assign(state, { clusters: [], permissions: null, allowedOn: null, screen: null, ctx: null, signing: { error: why } });
  automatic = false;
  document.querySelector("dialog")?.close();
  document.title = "klamm";
  await removed; // The sign-in form must not appear while a reload would still sign in.
  draw();
}

async function signOutEverywhere() {
  await leave("all");
  signOuts.postMessage("");
}

/** @param {any} e */
const whyOut = (e) => ({ UnrecognizedClientException: "The access key ID was not found.", InvalidSignatureException: "The secret access key does not match the access key ID.",
  ExpiredTokenException: e.status === 403 && api.accessKeyId() ? "Your session has expired. Sign in again." : e.message }[/** @type {string} */ (e.type)] || e.message);

/** All that the first screen needs is asked for at once. @param {() => Promise<void>} how */
async function enter(how) {
  state.signing = { busy: true };
  draw();
  try {
    await how();
    const known = learnClusters();
    if (route().parts[0] === "clusters") await known; // the screen asks by its cluster's ARN
    await Promise.all([known, go()]);
    await Promise.race([api.keepSession(), new Promise((resolve) => setTimeout(resolve, STORAGE_WAIT_MS))]);
    if (!api.accessKeyId()) return;
    state.signing = {};
    draw();
    document.querySelector("main")?.focus();
  } catch (e) {
    if (!(e instanceof api.Refusal)) console.error(e);
    // A temporary failure keeps the stored session, so that a reload can try again.
    leave(e.keyIsOver ? "own" : "none", state.signing.error || whyOut(e));
  }
}

// --- what is seen ---

const logo = () => h("svg", { viewBox: "0 0 32 32", "aria-hidden": "true" }, h("rect", { width: 32, height: 32, rx: 7, fill: "#2b5fd9" }),
  h("path", { d: "M10 7v18M10 17l10-9M14 14l8 11", fill: "none", stroke: "#fff", "stroke-width": 3.4, "stroke-linecap": "round", "stroke-linejoin": "round" }));

function signInView() {
  const { busy, error } = state.signing;
  if (busy && automatic) return h("p.sign.quiet", { key: "link", role: "status" }, "Signing in…");
  /** @param {SubmitEvent} e */
  const submit = (e) => {
    e.preventDefault();
    const form = new FormData(/** @type {HTMLFormElement} */ (e.target));
    const text = (/** @type {string} */ name) => String(form.get(name) || "").trim();
    enter(() => api.signIn({ accessKeyId: text("id"), secretAccessKey: text("secret"), sessionToken: text("token") || undefined }));
  };
  return h("main.sign.stack", { key: "sign", tabindex: "-1" }, h("div.card", null, h("form", { onsubmit: submit },
    h("div.row", null, h("h1", null, "Sign in to klamm")),
    error && note("bad", error),
    h("label.field", null, h("span", null, "Access key ID"), h("input", { name: "id", required: true, autocomplete: "username", spellcheck: "false", autofocus: true })),
    h("label.field", null, h("span", null, "Secret access key"), h("input", { name: "secret", type: "password", required: true, autocomplete: "current-password" })),
    h("details", null, h("summary.small", null, "Temporary credentials"), h("label.field", null, h("span", null, "Session token"), h("input", { name: "token", autocomplete: "off" }))),
    h("button.main", { disabled: busy }, busy ? "Signing in…" : "Sign in"),
    h("p.hint", null, "This browser stays signed in for 12 hours, or until you sign out. It does not store your secret access key."))),
    h("p.small.quiet", null, "Or run ", h("code", null, "klamm console"), " and open the link that it prints."));
}

/** @param {string} href @param {string} text @param {boolean} here */
const link = (href, text, here) => h("li", { key: href }, h("a", { href, "aria-current": here ? "page" : undefined }, text));

function side() {
  const { parts } = route(), name = showsCluster();
  const base = `#/clusters/${encodeURIComponent(name)}`;
  return h("nav.side", { "aria-label": "Pages" },
    h("ul", null, Object.entries(screens.global).filter(([, s]) => s.label).map(([id, s]) =>
      link(id === "overview" ? "#/" : `#/${id}`, s.label || "", (parts[0] || "overview") === id))),
    name && h("p", { title: name, "aria-hidden": "true" }, name),
    name && h("ul", { "aria-label": `Cluster ${name}` }, Object.entries(screens.cluster).filter(([, s]) => s.label).map(([id, s]) =>
      link(id === "summary" ? base : `${base}/${id}`, s.label || "", parts[0] === "clusters" && (parts[2] || "summary") === id))));
}

const dark = () => document.documentElement.dataset.theme || (matchMedia("(prefers-color-scheme: dark)").matches ? "dark" : "light");

function switchTheme() {
  document.documentElement.dataset.theme = dark() === "dark" ? "light" : "dark";
  localStorage.setItem("theme", document.documentElement.dataset.theme);
  draw();
}

function top() {
  const name = showsCluster();
  return h("header.top", null, h("a.brand", { href: "#/", "aria-label": "klamm: overview" }, logo(), h("span.wide-only", null, "klamm")),
    h("select", { "aria-label": "Cluster", value: name, onchange: (/** @type {any} */ e) => {
      location.hash = e.target.value ? `#/clusters/${encodeURIComponent(e.target.value)}` : "#/";
    } }, h("option", { value: "" }, "All clusters"), state.clusters.map((c) => h("option", { value: c.clusterName, key: c.clusterArn }, c.clusterName))),
    h("div.rest.row", null, h("button.plain", { type: "button", onclick: switchTheme, "aria-label": `Use the ${dark() === "dark" ? "light" : "dark"} theme` }, dark() === "dark" ? "Light" : "Dark"),
      h("button.plain", { type: "button", title: state.caller, onclick: signOutEverywhere }, "Sign out")));
}

const readsOnly = () => state.permissions && ![...state.permissions].some((o) => /^(Klamm)?(Create(?!ConsoleLink)|Update|Delete|Reboot|Rebalance|Verify|Put|Resolve|(Start|End)ReplicatorCutover)/.test(o));

function content() {
  const { screen, ctx } = state;
  if (!screen || !ctx) return null;
  const e = ctx.error;
  return h("main.stack", { key: "main", id: "content", tabindex: "-1", "aria-label": screen.title(ctx) },
    e && !ctx.data && h("h1", { key: "title" }, screen.title(ctx)),
    e && (e instanceof api.Refusal ? e.status !== 0 && refused(e) : note("bad", "This page could not be displayed: ", String(e))),
    ctx.data ? screen.view(ctx) : !e && h("p.quiet", { role: "status" }, "Loading…"));
}

function draw() {
  if (!api.accessKeyId() || state.signing.busy) {
    render(page, signInView());
    return;
  }
  render(page, h("a.skip", { href: "#content", onclick: (/** @type {Event} */ e) => { e.preventDefault(); document.querySelector("main")?.focus(); } }, "Skip to content"), top(),
    api.lostSince() > 0 && h("div.lost", { role: "alert", key: "lost" }, `klammd has not responded for ${duration(Date.now() - api.lostSince())}. This page may be out of date. Clusters keep running without klammd.`),
    readsOnly() && h("div.readonly", { key: "readonly" }, `You are signed in as ${state.caller.replace(/^.*:/, "")} with read-only access. Buttons that make changes are hidden.`),
    h("div.frame", { key: "frame" }, side(), content()));
}

// A link that is pasted into an open console changes only the fragment.
window.addEventListener("hashchange", () => (location.hash.startsWith("#link=") ? location.reload() : api.accessKeyId() && go()));
document.addEventListener("visibilitychange", () => (document.hidden ? clearTimeout(timer) : load()));
document.addEventListener("keydown", (e) => {
  const at = /** @type {HTMLElement} */ (e.target);
  if (e.key !== "/" || e.ctrlKey || e.metaKey || /INPUT|TEXTAREA|SELECT/.test(at.tagName)) return;
  /** @type {HTMLElement | null} */
  const search = document.querySelector("input[type=search]");
  if (search) e.preventDefault();
  search?.focus();
});
signOuts.onmessage = () => leave("none");
document.addEventListener("clusters-changed", () => { learnClusters().then(draw, () => {}); });

const theme = localStorage.getItem("theme");
if (theme === "dark" || theme === "light") document.documentElement.dataset.theme = theme;

if (arrived) {
  const [, word] = arrived;
  history.replaceState(null, "", location.pathname);
  enter(() => api.signInByLink(word));
} else {
  api.resumeSession().then((resumed) => (resumed ? enter(async () => {}) : leave("none")));
}
