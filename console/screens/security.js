// @ts-check
/** security - who may come in, and who may do what: users, ACLs, authorities, quotas. */
import { begin } from "../act.js";
import { all, get, target } from "../api.js";
import { h } from "../dom.js";
import { encryptionCard, encryptionOf } from "../encryption.js";
import { accessOf, exposureNote } from "../exposure.js";
import { count, many, moment, percent, rate, words } from "../format.js";
import { quoted, value } from "../text.js";
import { asCommands, badge, card, facts, field, refused, table } from "../ui.js";

const SHOWN = 500;
const OPERATIONS = ["ALL", "READ", "WRITE", "CREATE", "DELETE", "ALTER", "DESCRIBE", "DESCRIBE_CONFIGS", "ALTER_CONFIGS"];
const TYPES = ["TOPIC", "GROUP", "CLUSTER", "TRANSACTIONAL_ID"];

/** @param {any} e */
const orRefusal = (e) => ({ refusal: e });
/** @param {any} found @param {(rows: any[]) => any} show */
const shown = (found, show) => (found.refusal ? h("div.body", null, refused(found.refusal)) : show(found));

/** @param {import("../main.js").Context} ctx */
async function load({ arn }) {
  const below = (/** @type {string} */ what) => all(target(`/klamm/v1/clusters/{}/${what}`, [arn]), what, SHOWN).catch(orRefusal);
  const [cluster, users, acls, quotas, authorities, atRest] = await Promise.all([get(target("/api/v2/clusters/{}", [arn])), below("users"), below("acls"), below("quotas"), all("/klamm/v1/authorities", "authorities").catch(orRefusal), encryptionOf(arn)]);
  return { cluster: cluster.clusterInfo, users, acls, quotas, authorities, atRest };
}

/** @param {string} name @param {string} label @param {string[]} options */
const choice = (name, label, options) => h("label.field", null, h("span", null, label), h("select", { name }, options.map((o) => h("option", { value: o }, words(o)))));

/** @param {import("../main.js").Context} ctx */
function addUser(ctx) {
  begin({ title: "Add a SASL/SCRAM user", verb: "Save user", fields: () => [field("Username", { name: "name", required: true, autofocus: true }, "If the user already exists, this changes the password."),
    field("Password", { name: "password", type: "password", required: true, autocomplete: "new-password" })],
  wish: (f) => ({ method: "PUT", target: target("/klamm/v1/clusters/{}/users/{}", [ctx.arn, value(f, "name")]), body: { password: String(f.get("password")) } }),
  command: (f) => `klamm user add ${quoted(ctx.name)} ${quoted(value(f, "name"))}`, done: ctx.reload });
}

/** @param {import("../main.js").Context} ctx @param {any} u */
function removeUser(ctx, u) {
  begin({ title: `Delete user ${u.username}`, verb: "Delete user", danger: true, fields: () => [h("p", null, "The user can no longer authenticate, and the brokers close the user's open connections.")],
    wish: () => ({ method: "DELETE", target: target("/klamm/v1/clusters/{}/users/{}", [ctx.arn, u.username]) }), done: ctx.reload });
}

/** @param {import("../main.js").Context} ctx */
function addAcl(ctx) {
  const acl = (/** @type {FormData} */ f) => ({ principal: value(f, "principal"), permission: value(f, "permission"), operation: value(f, "operation"), resourceType: value(f, "type"), patternType: value(f, "pattern"),
    ...(value(f, "resource") ? { resourceName: value(f, "resource") } : {}) });
  begin({ title: "Add an ACL", verb: "Create ACL", fields: () => [field("Principal", { name: "principal", required: true, placeholder: "User:alice", autofocus: true }, "User:* matches all users."),
    h("div.pair", null, choice("permission", "Permission", ["ALLOW", "DENY"]), choice("operation", "Operation", OPERATIONS), choice("type", "Resource type", TYPES), choice("pattern", "Pattern type", ["LITERAL", "PREFIXED"])), field("Resource name", { name: "resource" }, "* matches all resources of this type. Leave empty if the resource type is Cluster.")],
  wish: (f) => ({ method: "POST", target: target("/klamm/v1/clusters/{}/acls", [ctx.arn]), body: { acls: [acl(f)] } }), done: ctx.reload });
}

/** @param {import("../main.js").Context} ctx @param {any} a */
function removeAcl(ctx, a) {
  begin({ title: "Delete an ACL", verb: "Delete ACL", danger: true, fields: () => [h("p", null, aclText(a))], wish: () => ({ method: "DELETE", target: target("/klamm/v1/clusters/{}/acls", [ctx.arn], a) }), done: ctx.reload });
}

/** @param {any} a */
const aclText = (a) => `${words(a.permission)} ${a.operation} for ${a.principal} on ${words(a.resourceType).toLowerCase()} ${a.patternType === "PREFIXED" ? `${a.resourceName}…` : a.resourceName}`;

/** How long a certificate holds yet. @param {string} time */
function end(time) {
  const days = (Date.parse(time) - Date.now()) / 86400000;
  return [h("span", null, moment(time)), " ", days < 30 && badge(days < 0 ? "bad" : "warn", days < 0 ? "expired" : `${many(Math.floor(days), "day")} left`)];
}

const quotaText = (/** @type {any} */ q) => Object.entries(q.quotas).map(([k, v]) => (k.endsWith("byte_rate") ? `${words(k.replace("_byte_rate", ""))} ${rate(/** @type {number} */ (v))}` : k === "request_percentage" ? `Requests ${percent(/** @type {number} */ (v))}` : `${words(k)} ${count(/** @type {number} */ (v))}/s`)).join(", ");

/** @type {import("../main.js").Screen} */
export const security = {
  title: (ctx) => `Security of ${ctx.name}`, label: "Security", calls: 6, load,
  view: (ctx) => {
    const { cluster, users, acls, quotas, authorities, atRest } = ctx.data, auth = cluster.provisioned.clientAuthentication || {}, access = accessOf(cluster.provisioned), wire = cluster.provisioned.encryptionInfo?.encryptionInTransit || {};
    const on = (/** @type {boolean} */ enabled, tone = "good") => (enabled ? badge(tone, "enabled") : badge("", "disabled"));
    const trusted = auth.tls?.certificateAuthorityArnList || [];
    const button = (/** @type {string} */ operation, /** @type {string} */ label, /** @type {(ctx: any) => void} */ act) => ctx.may(operation) && h("button.tiny", { type: "button", onclick: () => act(ctx) }, label);
    return [
      h("h1", null, "Security"),
      exposureNote(cluster.provisioned),
      card("Authentication", facts([["SASL/SCRAM", on(access.scram)], ["IAM", on(access.iam)], ["TLS client certificates", on(access.certificates)], ["Unauthenticated access", on(access.unauthenticated, "warn")]]), { key: "ways" }),
      card("Encryption in transit", facts([["Plaintext client connections", on(access.plaintext, "warn")], ["Between brokers", badge(wire.inCluster ? "good" : "warn", wire.inCluster ? "TLS" : "plaintext")]]), { key: "encryption" }),
      encryptionCard(atRest, ctx),
      card("SASL/SCRAM users", shown(users, (rows) => table([{ name: "User", wide: true, of: (u) => u.username }, { name: "Mechanism", of: (u) => u.mechanism || "–" }, { name: "Source", of: (u) => (u.secretArn ? "Secrets Manager" : u.source === "kafka" ? "Kafka protocol" : "klamm") },
        ...(ctx.may("KlammDeleteUser") ? [{ name: "", of: (/** @type {any} */ u) => !u.secretArn && h("button.tiny", { type: "button", "aria-label": `Delete user ${u.username}`, onclick: () => removeUser(ctx, u) }, "Delete") }] : [])],
      rows, { key: (u) => u.username, empty: "No users.", label: "Users" })), { flush: true, key: "users", actions: button("KlammPutUser", "Add user", addUser) }),
      card("ACLs", shown(acls, (rows) => table([{ name: "Principal", wide: true, of: (a) => a.principal }, { name: "Permission", of: (a) => badge(a.permission === "DENY" ? "bad" : "good", `${a.permission === "DENY" ? "deny" : "allow"} ${words(a.operation).toLowerCase()}`) }, { name: "Resource", wide: true, of: (a) => [h("span.quiet", null, `${words(a.resourceType).toLowerCase()} `), a.resourceName, a.patternType === "PREFIXED" && h("span.quiet", null, " (prefix)")] }, { name: "Host", of: (a) => (a.host === "*" ? "any" : a.host) },
        ...(ctx.may("KlammDeleteAcls") ? [{ name: "", of: (/** @type {any} */ a) => h("button.tiny", { type: "button", "aria-label": `Delete: ${aclText(a)}`, onclick: () => removeAcl(ctx, a) }, "Delete") }] : [])],
      rows, { key: (a) => Object.values(a).join("\n"), empty: "No ACLs. Clients can access resources that have no ACL, unless the configuration sets allow.everyone.if.no.acl.found=false.", label: "ACLs" })), { flush: true, key: "acls", actions: button("KlammCreateAcls", "Add ACL", addAcl) }),
      card("Certificate authorities for clients", shown(authorities, (rows) => table([{ name: "Subject", wide: true, of: (a) => a.subject }, { name: "State", of: (a) => badge(a.status === "ACTIVE" ? "good" : "warn", a.status.toLowerCase()) }, { name: "Trusted by this cluster", of: (a) => (trusted.includes(a.certificateAuthorityArn) ? "yes" : "no") }, { name: "Expires", of: (a) => (a.notAfter ? end(a.notAfter) : "–") }],
        rows, { key: (a) => a.certificateAuthorityArn, empty: "No certificate authorities. To add one, run klamm ca import.", label: "Certificate authorities" })), { flush: true, key: "authorities" }),
      card("Quotas", shown(quotas, (rows) => table([{ name: "Applies to", wide: true, of: (q) => Object.entries(q.entity).map(([k, v]) => `${words(k.replace(/([A-Z])/g, " $1"))} ${v}`).join(", ") }, { name: "Limit per broker", wide: true, of: quotaText }], rows, { key: (q) => JSON.stringify(q.entity), empty: "No quotas.", label: "Quotas" })), { flush: true, key: "quotas" }),
      asCommands({ klamm: `klamm user list ${ctx.name}\nklamm acl list ${ctx.name}\nklamm quota list ${ctx.name}\nklamm ca list`, aws: `aws kafka list-scram-secrets --cluster-arn ${ctx.arn}`,
        Terraform: ['resource "klamm_acl" "alice" {', `  cluster_arn   = "${ctx.arn}"`, '  principal     = "User:alice"', '  operation     = "READ"', '  resource_type = "TOPIC"', '  resource_name = "orders"', "}"].join("\n") }, ctx),
    ];
  },
};
