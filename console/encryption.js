// @ts-check
/** encryption - whether a cluster's volumes are encrypted, as their agents report it. */
import { begin } from "./act.js";
import { get, target } from "./api.js";
import { h } from "./dom.js";
import { quoted, value } from "./text.js";
import { badge, card, facts, field, note, table } from "./ui.js";

const PATH = "/klamm/v1/clusters/{}/encryption";
/** @type {Record<string, string>} */
const LABELS = { ENCRYPTED: "encrypted", PARTLY_ENCRYPTED: "partly encrypted", NOT_ENCRYPTED: "not encrypted", UNKNOWN: "unknown" };

/** Never fails: if the call is refused, the state is unknown. @param {string} arn */
export const encryptionOf = (arn) => get(target(PATH, [arn])).catch((e) => ({ state: "UNKNOWN", summary: e.message, volumes: [] }));

/** @param {string} state */
export const encryptionBadge = (state) => badge(state === "ENCRYPTED" ? "good" : "warn", LABELS[state] || "unknown");

/** @param {import("./main.js").Context} ctx */
function encrypt(ctx) {
  const key = (/** @type {FormData} */ f) => value(f, "key");
  begin({ title: `Encrypt the volumes of ${ctx.name}`, verb: "Encrypt",
    fields: () => [field("KMS key", { name: "key", autofocus: true }, "An ID, ARN or alias. Leave empty to use the cluster's key, or else the default key.")],
    wish: (f) => ({ method: "PUT", target: target(PATH, [ctx.arn]), body: key(f) ? { kmsKeyId: key(f) } : {} }),
    command: (f) => `klamm cluster encrypt ${quoted(ctx.name)}${key(f) ? ` --kms-key ${quoted(key(f))}` : ""}`, done: ctx.reload });
}

/** @param {any} v a volume */
const detailOf = (v) => (v.totalBytes ? `being encrypted: ${Math.floor((100 * v.copiedBytes) / v.totalBytes)} %` : v.locked ? "locked" : v.reason);

/** Lists only the volumes that need attention. @param {any} status @param {import("./main.js").Context} ctx */
export function encryptionCard(status, ctx) {
  const listed = status.volumes.filter((/** @type {any} */ v) => v.state !== "ENCRYPTED" || v.locked);
  const mayEncrypt = ctx.may("KlammEncryptCluster") && listed.some((/** @type {any} */ v) => v.state === "NOT_ENCRYPTED");
  return card("Encryption at rest", h("div.stack", null,
    status.problem && note("warn", status.problem.message),
    facts([["Volumes", encryptionBadge(status.state), status.summary]]),
    status.kmsKeyArn && h("p.quiet", null, `KMS key: ${status.kmsKeyArn}`),
    listed.length > 0 && table([{ name: "Volume", of: (v) => `${v.process} ${v.id}` }, { name: "Node", of: (v) => v.node }, { name: "State", of: (v) => encryptionBadge(v.state) }, { name: "Detail", wide: true, of: detailOf }],
      listed, { key: (v) => `${v.process} ${v.id}`, empty: "", label: "Volumes that are unencrypted or locked" })),
  { key: "at-rest", actions: mayEncrypt && h("button.tiny", { type: "button", onclick: () => encrypt(ctx) }, "Encrypt volumes") });
}
