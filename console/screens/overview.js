// @ts-check
/** overview - all clusters: is each of them well, and what does it do? */
import { all, get, regionName } from "../api.js";
import { begin } from "../act.js";
import { spark } from "../chart.js";
import { h } from "../dom.js";
import { bytes, daysToFull, many, percent, rate, words } from "../format.js";
import { healthLine } from "../health.js";
import { slug, value } from "../text.js";
import { asCommands, card, facts, field, note, stateBadge, when } from "../ui.js";

const order = ["CRITICAL", "WARNING", "BUSY", "OK"];

const FINDINGS_MS = 60000;

/** What `klamm doctor` finds. Agents are asked for it, so seldom, and the screen waits not for them. @param {import("../main.js").Context} ctx */
async function learnFindings({ ui, redraw }) {
  if (Date.now() - (ui.askedAt || 0) < FINDINGS_MS) return;
  ui.askedAt = Date.now();
  ui.found = await get("/klamm/v1/findings", { aside: true }).then((a) => [...a.findings, ...(a.notices || [])], () => []);
  redraw();
}

/** Who may not see klamm's own calls sees what MSK's tell. @param {import("../main.js").Context} ctx */
async function load(ctx) {
  try {
    const clusters = await all("/klamm/v1/health", "clusters");
    learnFindings(ctx);
    clusters.sort((a, b) => order.indexOf(a.severity) - order.indexOf(b.severity) || a.clusterName.localeCompare(b.clusterName));
    return { clusters, busy: clusters.some((c) => c.operation) };
  } catch (e) {
    if (!e.forbidden) throw e;
    return { clusters: await all("/api/v2/clusters", "clusterInfoList"), blind: true };
  }
}

/** @param {any} c */
const head = (c) => h("header", null, h("h2", null, h("a", { href: `#/clusters/${encodeURIComponent(c.clusterName)}` }, c.clusterName)), stateBadge(c.state));

/** @param {any} c of ListClustersV2 */
const plainCard = (c) => h("section.card", { key: c.clusterArn, "aria-label": c.clusterName }, head(c), h("div.body", null,
  facts([["Brokers", c.provisioned?.numberOfBrokerNodes], ["Kafka version", c.provisioned?.currentBrokerSoftwareInfo?.kafkaVersion], ["Created", when(c.creationTime)]])));

/** @param {any} c of KlammListHealth */
function healthCard(c) {
  const now = Date.now();
  /** @type {import("../chart.js").Points} */
  const points = c.bytesInByMinute.map((/** @type {number | null} */ v, /** @type {number} */ i) => [now - (59.5 - i) * 60000, v]).filter((/** @type {any} */ p) => p[1] !== null);
  return h("section.card", { key: c.clusterArn, "aria-label": c.clusterName }, head(c), h("div.body.stack", null, healthLine(c),
    c.operation && h("p.small.busy", null, `${words(c.operation.operationType)}${c.operation.step ? `: ${words(c.operation.step).toLowerCase()}` : ""}`),
    facts([["Brokers", `${c.brokersRunning} of ${c.brokers}`, c.brokersUnknown ? `${c.brokersUnknown} unknown` : ""], ["Bytes in", rate(c.bytesInPerSecond)], ["Bytes out", rate(c.bytesOutPerSecond)],
      ["Fullest volume", c.fullestVolume ? percent(c.fullestVolume.utilization) : "–", c.daysToFull !== undefined ? daysToFull(c.daysToFull) : ""]]),
    points.length > 1 && spark(points, `Bytes in, last hour, now ${bytes(c.bytesInPerSecond)} per second`, 60000)));
}

/** @param {any} f */
const finding = (f) => h("li", { key: `${f.check}${f.subject}${f.problem}`, class: f.severity === "error" ? "bad" : "warn" },
  h("p", null, h("strong", null, f.subject), `: ${f.problem}`), h("p.small.quiet", null, f.remedy));

/** @param {import("../main.js").Context} ctx */
async function create(ctx) {
  const [subnets, versions] = await Promise.all([all("/klamm/v1/subnets", "subnets"), all("/v1/kafka-versions", "kafkaVersions")]);
  const zones = [...new Map(subnets.map((s) => [s.availabilityZone, s])).values()].slice(0, 3);
  begin({ title: "Create a cluster", verb: "Create cluster",
    fields: () => [field("Name", { name: "name", required: true, maxlength: 64, pattern: "[A-Za-z0-9][A-Za-z0-9\\-]*", autofocus: true }, "Letters, digits and hyphens."),
      h("div.pair", null, field("Brokers", { name: "brokers", type: "number", min: zones.length, step: zones.length, value: String(zones.length), required: true }, `Must be a multiple of the number of zones (${zones.length}).`),
        field("Storage per broker (GiB)", { name: "gib", type: "number", min: 1, max: 16384, value: "10", required: true }, "You can increase it later, but not reduce it."),
        h("label.field", null, h("span", null, "Instance type"), h("select", { name: "type" }, ["kafka.t3.small", "kafka.m7g.large", "kafka.m7g.xlarge", "kafka.m7g.2xlarge", "kafka.m7g.4xlarge"].map((t) => h("option", { value: t, selected: t === "kafka.m7g.large" }, t.replace("kafka.", ""))))),
        h("label.field", null, h("span", null, "Kafka version"), h("select", { name: "version" }, versions.map((v) => v.version).reverse().map((v) => h("option", { value: v }, v)))))],
    wish: (f) => ({ method: "POST", target: "/api/v2/clusters", body: { clusterName: value(f, "name"), provisioned: { kafkaVersion: value(f, "version"), numberOfBrokerNodes: Number(f.get("brokers")),
      brokerNodeGroupInfo: { instanceType: value(f, "type"), clientSubnets: zones.map((z) => z.subnetId), storageInfo: { ebsStorageInfo: { volumeSize: Number(f.get("gib")) } } } } } }),
    command: (f) => `klamm cluster create ${value(f, "name")} --brokers ${f.get("brokers")} --volume-gib ${f.get("gib")} --instance-type ${value(f, "type")} --kafka-version ${value(f, "version")}`,
    done: async () => { document.dispatchEvent(new Event("clusters-changed")); await ctx.reload(); } });
}

/** @type {import("../main.js").Screen} */
export const overview = {
  title: () => "Overview", label: "Overview", calls: 1, load,
  view: (ctx) => {
    const { clusters, blind } = ctx.data, { found = [] } = ctx.ui, ill = clusters.filter((/** @type {any} */ c) => c.severity === "CRITICAL" || c.severity === "WARNING").length;
    return [
      h("div.row.apart", null, h("div", null, h("h1", null, "Overview"), h("p.quiet", null, many(clusters.length, "cluster"), !blind && clusters.length > 0 && (ill ? `, ${ill} ${ill === 1 ? "needs" : "need"} attention` : clusters.length > 1 ? ", all healthy" : ", healthy"))),
        ctx.may("CreateClusterV2") && h("button.main", { type: "button", onclick: () => create(ctx) }, "Create cluster")),
      blind && note("", "Cluster health is hidden because you do not have the klamm:ListHealth permission."),
      clusters.length ? h("div.cards", { key: "cards" }, clusters.map(blind ? plainCard : healthCard)) : h("p.empty.card", null, "No clusters."),
      found.length > 0 && card("Needs attention", h("ul.line", null, found.slice(0, 20).map(finding)), { key: "findings" }),
      asCommands({ klamm: "klamm doctor\nklamm health\nklamm cluster list", aws: "aws kafka list-clusters-v2", Terraform: `provider "aws" {\n  region = "${regionName()}"\n  endpoints {\n    kafka = "${location.origin}"\n  }\n}\n\ndata "aws_msk_cluster" "${slug(clusters[0]?.clusterName || "orders")}" {\n  cluster_name = "${clusters[0]?.clusterName || "orders"}"\n}` }, ctx),
    ];
  },
};
