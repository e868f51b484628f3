// @ts-check
/** topic - one topic: its size and traffic, its partitions and consumers, its records and its configuration. */
import { begin } from "../act.js";
import { get, target } from "../api.js";
import { UNITS } from "../axis.js";
import { h } from "../dom.js";
import { bytes, count, many } from "../format.js";
import { historyChart, loadHistory, rangePicker } from "../history.js";
import { parseJson } from "../json.js";
import { pager, pageToken } from "../paging.js";
import { produceRecord } from "../produce.js";
import { setQuery } from "../query.js";
import { learnReaders, readersCard } from "../readers.js";
import { recordsCard, searchRecords } from "../records.js";
import { fromBase64, quoted, slug, toBase64 } from "../text.js";
import { configCard, configsOf, explainConfig, writtenConfigs } from "../topic_config.js";
import { addRate, recordRate, remoteFact, totalSize, usageFailure } from "../topic_usage.js";
import { asCommands, badge, card, facts, field, note, panel, table, tabs } from "../ui.js";

const PAGE = 50, TABS = ["Overview", "Records", "Configuration"];

/** @param {import("../main.js").Context} ctx */
const tabOf = (ctx) => TABS.find((name) => name.toLowerCase() === ctx.query.get("tab")) || TABS[0];

/** @param {string} name @returns {import("../history.js").Plot[]} */
function plotsOf(name) {
  const total = { dimensions: { Topic: name }, each: ["Broker ID"], sum: true };
  return [{ title: "Throughput", unit: UNITS.byteRate, lines: [{ name: "In", metric: "BytesInPerSec", ...total }, { name: "Out", metric: "BytesOutPerSec", ...total }] },
    { title: "Records written", unit: UNITS.rate, lines: [{ name: "Records", metric: "MessagesInPerSec", namespace: "Klamm", ...total }] },
    { title: "Consumer lag", unit: UNITS.records, empty: "No consumer lag was recorded in this time range.", lines: [{ name: "{}", metric: "SumOffsetLag", stat: "Maximum", dimensions: { Topic: name }, each: ["Consumer Group"] }] }];
}

/** @param {string} base64 */
function decodeConfigs(base64) {
  const json = base64 ? fromBase64(base64) : "{}";
  return { configs: parseJson(json), written: writtenConfigs(json) };
}

/** @param {import("../main.js").Context} ctx */
async function load(ctx) {
  const at = [ctx.arn, ctx.params[0]];
  if (tabOf(ctx) === "Overview") {
    learnReaders(ctx, ctx.params[0]);
    loadHistory(ctx, plotsOf(ctx.params[0]));
  }
  const [topic, partitions, details] = await Promise.all([get(target("/v1/clusters/{}/topics/{}", at)),
    get(target("/v1/clusters/{}/topics/{}/partitions", at, { maxResults: PAGE, nextToken: pageToken(ctx) })),
    get(target("/klamm/v1/clusters/{}/topics/{}", at, { maxResults: PAGE, firstPartition: (ctx.ui.pages?.length || 0) * PAGE }))
      .then((found) => ({ details: addRate(ctx, found) }), (e) => ({ failure: usageFailure(e, "klamm:DescribeTopic") }))]);
  return { topic, partitions: partitions.partitions, next: partitions.nextToken, ...decodeConfigs(topic.configs), ...details };
}

/** @param {import("../main.js").Context} ctx */
function change(ctx) {
  const { topic, written } = ctx.data, name = topic.topicName;
  const lines = Object.entries(written).map(([k, v]) => `${k}=${v}`), before = new Set(lines.map((l) => l.trim()));
  // Sending an untouched line would turn its value into a string, and undo a concurrent change.
  const edited = (/** @type {FormData} */ f) => String(f.get("configs")).split("\n").map((l) => l.trim()).filter((l) => l && !before.has(l));
  const wanted = (/** @type {FormData} */ f) => {
    const partitions = Number(f.get("partitions")), given = edited(f).join("\n");
    return { ...(partitions !== topic.partitionCount ? { partitionCount: partitions } : {}), ...(given ? { configs: toBase64(given) } : {}) };
  };
  begin({ title: `Edit topic ${name}`, verb: "Apply changes",
    fields: () => [field("Partitions", { name: "partitions", type: "number", min: topic.partitionCount, value: String(topic.partitionCount), autofocus: true }, "The count can only increase. Afterwards, new records with the same key may go to a different partition."),
      field("Configuration", { name: "configs", rows: 6, value: lines.join("\n") }, "One NAME=VALUE pair per line. Properties that you omit keep their values.")],
    wish: (f) => ({ method: "PUT", target: target("/v1/clusters/{}/topics/{}", [ctx.arn, name]), body: wanted(f) }),
    command: (f) => [`klamm topic update ${quoted(ctx.name)} ${quoted(name)} --partitions ${f.get("partitions")}`, ...edited(f).map((l) => `--config ${quoted(l)}`)].join(" "),
    done: ctx.reload });
}

/** @param {import("../main.js").Context} ctx */
function remove(ctx) {
  const name = ctx.data.topic.topicName;
  begin({ title: `Delete topic ${name}`, verb: "Delete topic", danger: true, planless: true,
    fields: () => [field(`Type ${name} to confirm`, { name: "name", required: true, pattern: name.replace(/[.\-]/g, "\\$&"), autofocus: true }, "This permanently deletes the topic and all of its records.")],
    wish: () => ({ method: "DELETE", target: target("/v1/clusters/{}/topics/{}", [ctx.arn, name]) }),
    done: () => { location.hash = `#/clusters/${encodeURIComponent(ctx.name)}/topics`; } });
}

/** @param {number[]} replicas @param {number[]} isr */
const replicaList = (replicas, isr) => h("span.row", null, replicas.map((id) => h("span", { key: id, class: isr.includes(id) ? "" : "warn" }, isr.includes(id) ? String(id) : `${id} (out of sync)`)));

/** @param {any} data */
function summary(data) {
  const { topic: t, details, partitions } = data, config = Object.fromEntries(configsOf(data).map((c) => [c.name, c.value]));
  const behind = partitions.filter((/** @type {any} */ p) => p.isr.length < p.replicas.length).length;
  const retention = config["retention.ms"], policy = config["cleanup.policy"];
  return h("section.card", { key: "facts" }, h("div.body", null, facts([
    ["Size (one copy)", totalSize(details), typeof details?.replicatedSizeBytes === "number" && `${bytes(details.replicatedSizeBytes)} on all disks`],
    ...(details && details.remoteSizeBytes !== 0 ? [remoteFact(details.remoteSizeBytes)] : []),
    ["Records", count(details?.offsetCount), details && "upper bound"], ["Write rate", recordRate(details?.rate)],
    ["Partitions", count(t.partitionCount)], ["Replication factor", t.replicationFactor, config["min.insync.replicas"] && `minimum ISR ${config["min.insync.replicas"]}`],
    policy === "compact" ? ["Retention", "compacted"] : ["Retention", retention ? explainConfig("retention.ms", retention) || `${retention} ms` : "–", retention && retention !== "-1" && `${retention} ms`],
    ["Replicas", behind ? badge("warn", many(behind, "under-replicated partition")) : badge("good", "all in sync"), partitions.length < t.partitionCount && "on this page"]])));
}

/** @param {import("../main.js").Context} ctx */
function partitionsCard(ctx) {
  const { partitions, details } = ctx.data, figures = new Map(details?.partitions.map((/** @type {any} */ p) => [p.partition, p]));
  const browse = (/** @type {any} */ p) => { searchRecords(ctx, { partition: String(p.partition), start: "latest", text: "" }); setQuery({ tab: "records" }); };
  return card("Partitions", table([{ name: "Partition", of: (p) => `Partition ${p.partition}` },
    { name: "Leader", of: (p) => (p.leader < 0 ? badge("bad", "none") : `Broker ${p.leader}`) }, { name: "Replicas (broker IDs)", of: (p) => replicaList(p.replicas, p.isr) },
    { name: "Start offset", number: true, of: (p) => count(p.startOffset) }, { name: "End offset", number: true, of: (p) => count(p.endOffset) }, { name: "Size", number: true, of: totalSize },
    { name: "", of: (p) => ctx.may("KlammReadRecords") && h("button.tiny", { type: "button", "aria-label": `View records of partition ${p.partition}`, onclick: () => browse(p) }, "View records") }],
  partitions.map((/** @type {any} */ p) => ({ ...p, ...figures.get(p.partition) })), { key: (p) => p.partition, empty: "No partitions.", label: "Partitions" }), { flush: true, key: "partitions" });
}

/** @param {import("../main.js").Context} ctx */
function tabContent(ctx) {
  if (tabOf(ctx) === "Configuration") return configCard(ctx);
  if (tabOf(ctx) === "Overview")
    return h("div.stack", { key: "overview" }, h("div.row.apart", null, h("h2", null, "Traffic"), rangePicker(ctx)),
      h("div.charts.topic-charts", null, plotsOf(ctx.params[0]).map((plot) => historyChart(ctx, plot))),
      partitionsCard(ctx), pager(ctx, ctx.data.next, "partitions"), ctx.may("KlammListGroups") && readersCard(ctx));
  if (!ctx.ui.recordsOpened && ctx.may("KlammReadRecords")) {
    ctx.ui.recordsOpened = true;
    if (!ctx.ui.records?.search) queueMicrotask(() => searchRecords(ctx)); // It redraws, which must wait for this view.
  }
  return recordsCard(ctx);
}

/** @type {import("../main.js").Screen} */
export const topic = {
  title: (ctx) => ctx.params[0], calls: 4, load,
  view: (ctx) => {
    const { topic: t, configs, failure } = ctx.data;
    return [
      h("div.row.apart", null, h("div", null, h("a.small", { href: `#/clusters/${encodeURIComponent(ctx.name)}/topics` }, "Topics"), h("h1", null, t.topicName)),
        h("div.row", null, ctx.may("KlammProduceRecord") && !t.topicName.startsWith("__") && h("button", { type: "button", onclick: () => produceRecord(ctx) }, "Produce record"),
          ctx.may("UpdateTopic") && h("button", { type: "button", onclick: () => change(ctx) }, "Edit"), ctx.may("DeleteTopic") && h("button.danger", { type: "button", onclick: () => remove(ctx) }, "Delete"))),
      summary(ctx.data), failure && note("", failure),
      h("div.stack", { key: "tabs" }, tabs(TABS, tabOf(ctx), (name) => setQuery({ tab: name === TABS[0] ? "" : name.toLowerCase() }), "Views of the topic"), panel(tabOf(ctx), tabContent(ctx))),
      asCommands({ klamm: `klamm topic describe ${quoted(ctx.name)} ${quoted(t.topicName)}`, aws: `aws kafka describe-topic --cluster-arn ${ctx.arn} --topic-name ${quoted(t.topicName)}`,
        Terraform: [`resource "klamm_topic" "${slug(t.topicName)}" {`, `  cluster_arn = "${ctx.arn}"`, `  name        = "${t.topicName}"`, `  partitions  = ${t.partitionCount}`,
          ...(Object.keys(configs).length ? ["  config = {", ...Object.entries(configs).map(([k, v]) => `    ${JSON.stringify(k)} = ${JSON.stringify(String(v))}`), "  }"] : []), "}"].join("\n") }, ctx),
    ];
  },
};
