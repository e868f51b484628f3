// @ts-check
/** replicator - one replicator: its state, problems, cutover, topics, metrics, settings and events. */
import { begin } from "../act.js";
import { all, get, Refusal, target } from "../api.js";
import { UNITS } from "../axis.js";
import { failureText } from "../cloudwatch.js";
import { readDestinations } from "../destinations.js";
import { h } from "../dom.js";
import { bytes, count, duration, many } from "../format.js";
import { historyChart, loadHistory, rangePicker } from "../history.js";
import { NAMINGS, POSITIONS } from "../replicators/create.js";
import { cutoverCard, isCutoverRunning, startCutover } from "../replicators/cutover.js";
import { describeFilters, editFilters, editLogDelivery, settingsList, toLoggingInfo } from "../replicators/filters.js";
import { findSides, isChanging, linkSide, loadStatus, printKnown, problemsBadge, REPLICATORS } from "../replicators/model.js";
import { problemsCard } from "../replicators/problems.js";
import { tagsCard } from "../replicators/tags.js";
import { slug } from "../text.js";
import { asCommands, badge, card, facts, note, stateBadge, table, when } from "../ui.js";
import { eventEntry, loadEvents } from "./events.js";

/** @typedef {import("../main.js").Context} Context */

const TOPICS_SHOWN = 25, EVENTS_SHOWN = 8;
/** While old records are copied, the latency is their age, which can be days. */
const LATENCY = { ...UNITS.seconds, print: duration, steps: [1, 2, 5, 10, 20, 50, 100, 200, 500, ...UNITS.seconds.steps.map((s) => s * 1000), ...[2, 7, 30, 90, 365, 3650].map((days) => days * 86400000)] };

/** @param {string} name @returns {import("../history.js").Plot[]} */
function listPlots(name) {
  const line = (/** @type {string} */ label, /** @type {string} */ metric, /** @type {string} */ stat, /** @type {string[] | undefined} */ each = undefined) =>
    ({ name: label, metric, stat, each, dimensions: { ReplicatorName: name } });
  return [
    { title: "Lag", unit: UNITS.records, lines: [line("All topics", "MessageLag", "Maximum")] },
    { title: "Latency", unit: LATENCY, lines: [line("Maximum", "ReplicationLatency", "Maximum")] },
    { title: "Throughput", unit: UNITS.byteRate, lines: [line("Read", "ReplicatorBytesInPerSec", "Average"), line("Copied", "ReplicatorThroughput", "Average")] },
    { title: "Failures", unit: UNITS.count, lines: [line("Copying", "ReplicatorFailure", "Sum"), line("Offset synchronization", "ConsumerGroupOffsetSyncFailure", "Sum"),
      line("Logins to {}", "AuthError", "Sum", ["ClusterAlias"])] },
    { title: "Lag by topic", unit: UNITS.records, lines: [line("{}", "MessageLag", "Maximum", ["Topic"])] },
    { title: "Latency by topic", unit: LATENCY, lines: [line("{}", "ReplicationLatency", "Maximum", ["Topic"])] },
  ];
}

/** Finds the ARN, and the operations that are allowed on it. @param {string} name */
async function findReplicator(name) {
  const arn = (await all(target(REPLICATORS, [], { replicatorNameFilter: name }), "replicators")).find((r) => r.replicatorName === name)?.replicatorArn;
  if (!arn) throw new Refusal(404, "NotFoundException", `Replicator ${name} was not found.`);
  const { operations } = await get(target("/klamm/v1/permissions", [], { clusterArn: arn }), { aside: true });
  return { arn, allowed: new Set(operations), events: [] };
}

/** @param {Context} ctx */
async function load(ctx) {
  try {
    const { arn, allowed, events } = (ctx.ui.found ||= await findReplicator(ctx.params[0]));
    const [r, status, history] = await Promise.all([get(target(`${REPLICATORS}/{}`, [arn])), loadStatus(arn),
      loadEvents("/klamm/v1/replicators/{}/events", arn, events).then(() => ({ events }), (e) => ({ failure: failureText(e, "klamm:ListReplicatorEvents", "the events") }))]);
    ctx.ui.replicator = r;
    loadHistory(ctx, listPlots(r.replicatorName));
    return { r, status, history, allowed, busy: isChanging(r) || isCutoverRunning(status) };
  } catch (e) {
    if (e.status !== 404) throw e;
    ctx.ui.found = undefined; // A new replicator can take the name.
    return {};
  }
}

/** @param {any} r */
function deleteReplicator(r) {
  begin({ title: `Delete replicator ${r.replicatorName}`, verb: "Delete replicator", danger: true,
    fields: () => h("p", null, "Copying stops. The topics and records at the target stay."),
    wish: () => ({ method: "DELETE", target: target(`${REPLICATORS}/{}`, [r.replicatorArn], { currentVersion: r.currentVersion }) }),
    plan: () => note("warn", "A new replicator does not continue where this one stops. Depending on its starting position, it copies records again or skips them."),
    command: () => `klamm replicator delete ${r.replicatorName}`, done: () => { location.hash = "#/replicators"; } });
}

/** A latency is null if nothing was copied recently. @param {any} part the totals or a topic */
const printLatency = (part) => (part?.latencyMs === null ? "nothing copied" : printKnown(part?.latencyMs, duration));

/** @param {any} r @param {any} status */
function statusCard(r, status) {
  const { totals, groups } = status, started = status.startedMs && ["process started ", when(new Date(status.startedMs).toISOString())];
  const stale = !status.fresh && r.replicatorState !== "DELETING" && (status.failure ||
    ["The replicator's current status is unknown. ", ...(status.reportedAt ? ["Its process last reported ", when(status.reportedAt), "."] : ["Its process has not reported yet."])]);
  return card("Status", h("div.stack", null, stale && note(status.reportedAt ? "warn" : "", stale),
    facts([["Lag", printKnown(totals?.messageLag, (n) => many(n, "record"))], ["Highest latency", printLatency(totals), totals && "last minute"],
      ["Copied", printKnown(totals?.records, (n) => `${many(n, "record")}, ${bytes(totals.bytes)}`), started], ["Topics", printKnown(status.topicCount)],
      ["Consumer groups", printKnown(groups?.count), groups?.syncedAtMs > 0 && ["synchronized ", when(new Date(groups.syncedAtMs).toISOString())]],
      ["Node", status.node ? h("a", { href: "#/nodes" }, status.node) : status.failure ? "unknown" : "none"]])), { key: "status" });
}

/** @param {Context} ctx @param {any} status */
function topicsCard(ctx, status) {
  /** @type {any[]} */
  const topics = status.topics || [], search = (ctx.ui.search || "").trim().toLowerCase(), rank = (/** @type {any} */ t) => Number(t.messageLag ?? Number.MAX_VALUE);
  const found = topics.filter((t) => t.targetName.toLowerCase().includes(search)).sort((a, b) => rank(b) - rank(a) || a.name.localeCompare(b.name));
  const empty = !status.fresh ? "The topics are unknown while the replicator does not report." : search ? "No topics match your search." : "No topics are being copied.";
  return card("Topics", [table([{ name: "Topic", wide: true, of: (t) => [t.name, t.targetName !== t.name && h("div.small.quiet", null, `copied to ${t.targetName}`)] },
    { name: "Partitions", number: true, of: (t) => printKnown(t.partitions) }, { name: "Lag", number: true, of: (t) => printKnown(t.messageLag) },
    { name: "Latency", number: true, of: printLatency }, { name: "Records copied", number: true, of: (t) => printKnown(t.records) }, { name: "Bytes copied", number: true, of: (t) => printKnown(t.bytes, bytes) }],
  found.slice(0, TOPICS_SHOWN), { key: (t) => t.name, empty, label: "Topics" }),
  found.length > TOPICS_SHOWN && h("p.empty", null, `Showing the ${TOPICS_SHOWN} of ${count(found.length)} topics with the highest lag. Search to find others.`),
  status.topicCount > topics.length && h("p.empty", null, `The node reported only ${count(topics.length)} of the ${count(status.topicCount)} topics.`)],
  { flush: true, key: "topics", actions: h("input.search", { type: "search", "aria-label": "Search topics", placeholder: "Search  ( / )", oninput: (/** @type {any} */ e) => { ctx.ui.search = e.target.value; ctx.redraw(); } }) });
}

/** @param {string} title @param {any} side @param {any} [reported] that side in the status */
function sideCard(title, side, reported) {
  const { saslScram, saslPlain, saslOAuthBearer: oauth, mTLS, iam } = side.clientAuthentication || {}, external = side.apacheKafkaCluster;
  const secret = (saslScram || saslPlain || mTLS || iam)?.secretArn || oauth?.clientCredentials.tokenRequestSecretArn;
  const login = saslScram ? `SASL/SCRAM-${saslScram.mechanism.replace("SHA", "SHA-")}` : mTLS ? "TLS client certificate" : iam ? `IAM, region ${iam.region}`
    : saslPlain ? "SASL/PLAIN" : oauth ? "SASL/OAUTHBEARER" : external ? "none" : "IAM with the role if enabled, otherwise none";
  const reachable = reported?.reachable;
  return card(title, settingsList([["Cluster", external ? "external" : linkSide(side)], ["Brokers", external?.bootstrapBrokerString.replaceAll(",", ", ")], ["Alias", side.kafkaClusterAlias],
    ["Cluster ID", external?.apacheKafkaClusterId || reported?.clusterId || "unknown"], ["Authentication", login], ["Secret", secret],
    ["Token endpoint", oauth?.tokenEndpointUrl], ["Scopes", oauth?.scope], ["Endpoint's CA secret", oauth?.tokenEndpointTlsCertificateArn],
    ["Encryption", external && ((side.encryptionInTransit ? side.encryptionInTransit.encryptionType === "TLS" : secret) ? "TLS" : "none")], ["CA secret", side.encryptionInTransit?.rootCaCertificate],
    ["Subnets", side.vpcConfig?.subnetIds?.join(", ")], ["Security groups", side.vpcConfig?.securityGroupIds?.join(", ")],
    ["Failed logins", printKnown(reported?.authErrors)], ["Throttled", printKnown(reported?.throttleMs, duration)]]),
  { key: title, actions: typeof reachable !== "boolean" ? badge("", "unknown") : badge(reachable ? "good" : "bad", reachable ? "reachable" : "unreachable") });
}

/** @param {any} r @param {any} flow */
function listOptions(r, flow) {
  const { group, bucket, prefix } = readDestinations(toLoggingInfo(r)), topics = flow.topicReplication;
  return settingsList([["Records to copy", new Map(POSITIONS).get(topics.startingPosition.type)], ["Topic names", new Map(NAMINGS).get(topics.topicNameConfiguration.type)],
    ["Compression", flow.keepSourceCompression ? "same as the source" : flow.targetCompressionType.toLowerCase()], ["Way back", flow.wayBack && "yes"],
    ["Offset mode", flow.consumerGroupReplication.consumerGroupOffsetSyncMode.toLowerCase()],
    ["Log group", group || "off"], ["Log bucket", bucket ? `s3://${bucket}/${prefix}` : "off"], ["Role", r.serviceExecutionRoleArn], ["ARN", r.replicatorArn], ["Created", when(r.creationTime)]]);
}

/** @param {Context} ctx @param {{events?: any[], failure?: string}} history */
function eventsCard(ctx, { events = [], failure }) {
  const shown = (ctx.ui.allEvents ? [...events] : events.slice(-EVENTS_SHOWN)).reverse(), toggle = () => { ctx.ui.allEvents = !ctx.ui.allEvents; ctx.redraw(); };
  return card("Events", shown.length ? h("ol.line.wrap", null, shown.map(eventEntry)) : h("p.empty", null, failure || "No events."),
    { key: "events", actions: events.length > EVENTS_SHOWN && h("button.tiny", { type: "button", onclick: toggle }, ctx.ui.allEvents ? "Show the latest" : `Show all ${count(events.length)}`) });
}

/** @type {import("../main.js").Screen} */
export const replicator = {
  title: (ctx) => ctx.params[0], calls: 4, load,
  view: (ctx) => {
    const { r, status, history, allowed } = ctx.data, name = ctx.params[0], back = h("a.small", { href: "#/replicators" }, "Replicators");
    if (!r) return [h("div", null, back, h("h1", null, name)), note("", "This replicator does not exist.")];
    const { flow, source, target: to } = findSides(r), state = r.replicatorState, info = r.stateInfo, may = (/** @type {string} */ operation) => allowed.has(operation);
    const isRunning = state === "RUNNING" || state === "UPDATING";
    const editButton = (/** @type {string} */ text, /** @type {typeof editFilters} */ edit) =>
      isRunning && may("UpdateReplicationInfo") && h("button.tiny", { type: "button", onclick: () => edit(ctx, r) }, text);
    return [
      h("div.row.apart", { key: "head" },
        h("div.wrap", null, back, h("div.row", null, h("h1", null, name), stateBadge(state), status.fresh && problemsBadge(status)),
          h("p", null, "From ", linkSide(source), " to ", linkSide(to)), r.replicatorDescription && h("p.quiet", null, r.replicatorDescription)),
        h("div.row", null, isRunning && may("KlammStartReplicatorCutover") && h("button", { type: "button", onclick: () => startCutover(ctx, r) }, "Check cutover"),
          state !== "DELETING" && may("DeleteReplicator") && h("button.danger", { type: "button", onclick: () => deleteReplicator(r) }, "Delete"))),
      info?.code && !status.problems?.some((/** @type {any} */ p) => p.code === info.code) && note("bad", h("strong", null, info.code), `: ${info.message}`),
      ...(state === "FAILED" ? [h("p", { key: "failed" }, "This replicator never started, and will not be tried again. Fix the cause, delete the replicator, and create a new one.")] : [
        statusCard(r, status), problemsCard(ctx, r, status, isRunning && may("KlammResolveReplicatorProblems")), cutoverCard(ctx, r, status, may("KlammEndReplicatorCutover")), topicsCard(ctx, status),
        h("div.row.apart", { key: "range" }, h("h2", null, "Metrics"), rangePicker(ctx)),
        h("div.charts", { key: "charts" }, listPlots(name).map((plot) => historyChart(ctx, plot)))]),
      h("div.halves", { key: "settings" }, sideCard("Source", source, status.source), sideCard("Target", to, status.target),
        card("Filters", settingsList(describeFilters(flow)), { key: "filters", actions: editButton("Edit filters", editFilters) }),
        card("Options", listOptions(r, flow), { key: "options", actions: editButton("Change log delivery", editLogDelivery) })),
      h("div.halves.loose", { key: "history" }, eventsCard(ctx, history), tagsCard(ctx, r, may)),
      asCommands({ klamm: ["describe", "status", "events", "cutover"].map((command) => `klamm replicator ${command} ${name}`).join("\n"), aws: `aws kafka describe-replicator --replicator-arn ${r.replicatorArn}`,
        Terraform: `import {\n  to = klamm_replicator.${slug(name)}\n  id = "${r.replicatorArn}"\n}` }, ctx),
    ];
  },
};
