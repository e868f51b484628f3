// @ts-check
/** destinations - where a cluster delivers its broker logs: a CloudWatch Logs group, a bucket, or both. */
import { begin } from "./act.js";
import { target } from "./api.js";
import { h } from "./dom.js";
import { quoted, value } from "./text.js";
import { card, facts, field } from "./ui.js";

/** @param {any} [loggingInfo] */
export function readDestinations(loggingInfo) {
  const { cloudWatchLogs: logs, s3 } = loggingInfo?.brokerLogs || {};
  return { group: logs?.enabled ? logs.logGroup : "", bucket: s3?.enabled ? s3.bucket : "", prefix: (s3?.enabled && s3.prefix) || "" };
}

/** @param {any} [loggingInfo] the current settings */
export function destinationFields(loggingInfo) {
  const { group, bucket, prefix } = readDestinations(loggingInfo);
  return [field("Log group", { name: "logGroup", value: group }, "An existing CloudWatch Logs group. Leave empty for none."),
    h("div.pair", null, field("Log bucket", { name: "logBucket", value: bucket }, "An existing bucket of the object store. Leave empty for none."),
      field("Key prefix in the bucket", { name: "logPrefix", value: prefix }))];
}

/** The member `loggingInfo` of a request. @param {FormData} f */
export function buildLoggingInfo(f) {
  const group = value(f, "logGroup"), bucket = value(f, "logBucket"), prefix = value(f, "logPrefix");
  if (prefix && !bucket) throw new Error("A key prefix requires a log bucket. Enter a bucket, or clear the prefix.");
  return { brokerLogs: { cloudWatchLogs: { enabled: Boolean(group), logGroup: group || undefined }, s3: { enabled: Boolean(bucket), bucket: bucket || undefined, prefix: prefix || undefined } } };
}

/** @param {import("./main.js").Context} ctx @param {any} cluster */
function editDestinations(ctx, cluster) {
  const option = (/** @type {string} */ name, /** @type {string} */ text) => (text ? `--${name} ${quoted(text)}` : `--no-${name}`);
  begin({ title: `Edit the log delivery of ${ctx.name}`, verb: "Apply changes", fields: () => destinationFields(cluster.provisioned.loggingInfo),
    wish: (f) => ({ method: "PUT", target: target("/v1/clusters/{}/monitoring", [ctx.arn]), body: { currentVersion: cluster.currentVersion, loggingInfo: buildLoggingInfo(f) } }),
    command: (f) => [`klamm cluster monitor ${ctx.name}`, option("log-group", value(f, "logGroup")), option("log-bucket", value(f, "logBucket")),
      value(f, "logPrefix") && option("log-prefix", value(f, "logPrefix"))].filter(Boolean).join(" "),
    done: ctx.reload });
}

/** @param {import("./main.js").Context} ctx @param {any} cluster */
export function destinationsCard(ctx, cluster) {
  const { group, bucket, prefix } = readDestinations(cluster.provisioned.loggingInfo);
  return card("Broker log delivery", facts([["Log group", group || "off"], ["Bucket", bucket ? `s3://${bucket}/${prefix}` : "off"]]), { key: "destinations",
    actions: ctx.may("UpdateMonitoring") && cluster.state === "ACTIVE" && h("button.tiny", { type: "button", onclick: () => editDestinations(ctx, cluster) }, "Change log delivery") });
}
