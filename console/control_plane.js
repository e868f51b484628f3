// @ts-check
/** control_plane - the replicated klammds and their etcd. A single klammd shows nothing. */
import { call } from "./api.js";
import { h } from "./dom.js";
import { badge, card, note, table } from "./ui.js";

/** The caller may lack this permission, and may still see the rest of the screen. */
export const loadControlPlane = () => call("GET", "/klamm/v1/control-plane").catch(() => null);

/** @param {string} state */
const klammdBadge = (state) => badge(/^(LEADER|STANDBY)$/.test(state) ? "good" : "warn", state.toLowerCase());

/** @param {any} e */
const etcdBadge = (e) => e.healthy ? badge("good", e.leader ? "leader" : "follower") : badge("warn", e.version ? "unhealthy" : "unreachable");

/** @param {any} status */
export const controlPlaneCard = (status) => status?.mode === "REPLICATED" && card("Control plane", h("div.stack", null,
  status.reason && note("bad", `${status.reason} Only reads are possible.`),
  table([
    { name: "klammd", of: (/** @type {any} */ m) => m.name },
    { name: "State", of: (m) => [klammdBadge(m.state), m.reason && h("p.small.quiet", null, m.reason)] },
    { name: "Endpoint", of: (m) => m.endpoint },
    { name: "Version", of: (m) => m.version },
    { name: "Commits behind", number: true, of: (m) => String(m.commitsBehind ?? "") },
  ], status.members, { key: (m) => m.name, empty: "The klammds are unknown while etcd is unavailable.", label: "klammds" }),
  table([
    { name: "etcd member", of: (/** @type {any} */ e) => e.url },
    { name: "State", of: (e) => [etcdBadge(e), e.problem && h("p.small.quiet", null, e.problem)] },
    { name: "Version", of: (e) => e.version },
    { name: "Size (MiB)", number: true, of: (e) => e.databaseBytes ? (e.databaseBytes / 2 ** 20).toFixed(1) : "" },
  ], status.etcd.endpoints, { key: (e) => e.url, empty: "etcd has not been checked yet.", label: "etcd members" })),
{ key: "control-plane" });
