// @ts-check
/** filters - the settings of a replicator that can change after its creation: form fields, and the dialogs that edit them. */
import { begin } from "../act.js";
import { target } from "../api.js";
import { buildLoggingInfo, destinationFields } from "../destinations.js";
import { h } from "../dom.js";
import { quoted, value } from "../text.js";
import { checkbox, choices, field } from "../ui.js";
import { buildDirection, findSides, REPLICATORS } from "./model.js";

/** Each setting has its member in the API, which also names its form field, a label, and the option of `klamm replicator`. */
const GROUPS = [
  { member: "topicReplication", title: "Topics",
    lists: [["topicsToReplicate", "Topics to copy", "topics"], ["topicsToExclude", "Topics to exclude", "exclude-topics"]],
    switches: [["detectAndCopyNewTopics", "Copy new topics", "new-topics"], ["copyTopicConfigurations", "Copy topic configurations", "copy-configs"],
      ["copyAccessControlListsForTopics", "Copy topic ACLs", "copy-acls"]] },
  { member: "consumerGroupReplication", title: "Consumer groups",
    lists: [["consumerGroupsToReplicate", "Groups to synchronize", "groups"], ["consumerGroupsToExclude", "Groups to exclude", "exclude-groups"]],
    switches: [["synchroniseConsumerGroupOffsets", "Synchronize offsets", "sync-offsets"], ["detectAndCopyNewConsumerGroups", "Synchronize new groups", "new-groups"]] },
];

/** @param {any} [flow] the current settings; without it, the defaults */
export const filterFields = (flow) => GROUPS.map(({ member, title, lists, switches }) => choices(title,
  h("div.pair", null, lists.map(([name, label], i) => field(label, { name, rows: 3, class: "short", value: flow ? (flow[member][name] || []).join("\n") : i ? "" : ".*" }))),
  h("p.hint", null, "One regular expression per line. It must match the whole name."),
  switches.map(([name, label]) => checkbox(name, "on", label, "", flow ? flow[member][name] : true))));

/** @param {string} text */
const splitLines = (text) => text.split(/[\r\n]+/).map((line) => line.trim()).filter(Boolean);

/** The members `topicReplication` and `consumerGroupReplication`. @param {FormData} f @param {any} [flow] @returns {Record<string, any>} */
export function readFilters(f, flow) {
  // A list that was not edited is sent as it was, with any spaces that its expressions have at their ends.
  const readList = (/** @type {string} */ name, /** @type {string[]} */ before = []) =>
    (splitLines(value(f, name)).join("\n") === splitLines(before.join("\n")).join("\n") ? before : splitLines(value(f, name)));
  return Object.fromEntries(GROUPS.map(({ member, lists, switches }) => [member,
    Object.fromEntries([...lists.map(([name]) => [name, readList(name, flow?.[member][name])]), ...switches.map(([name]) => [name, f.has(name)])])]));
}

/** The rows of a list of settings. @param {any} flow @returns {[string, import("../dom.js").Child][]} */
export const describeFilters = (flow) => GROUPS.flatMap(({ member, lists, switches }) => /** @type {[string, import("../dom.js").Child][]} */ (flow[member] ? [
  ...lists.map(([name, label]) => [label, flow[member][name]?.length ? flow[member][name].map((/** @type {string} */ text) => h("div", null, h("code", null, text))) : "none"]),
  ...switches.map(([name, label]) => [label, flow[member][name] ? "yes" : "no"])] : []));

/** The options of `klamm replicator` that turn `before` into `flow`. @param {any} flow @param {any} [before] without it, the defaults */
export const listFilterOptions = (flow, before) => GROUPS.flatMap(({ member, lists, switches }) => [
  ...lists.filter(([name], i) => JSON.stringify(flow[member][name]) !== JSON.stringify(before ? before[member][name] || [] : i ? [] : [".*"]))
    .flatMap(([name, , option]) => (flow[member][name].length ? flow[member][name] : [""]).map((/** @type {string} */ text) => `--${option}=${quoted(text)}`)),
  ...switches.filter(([name]) => flow[member][name] !== (before ? before[member][name] : true)).map(([name, , option]) => `--${option} ${flow[member][name] ? "on" : "off"}`)]);

/** @param {[string, import("../dom.js").Child][]} rows those without a value are left out */
export const settingsList = (rows) => h("dl.list.settings", null, rows.filter(([, text]) => text).map(([name, text]) => [h("dt", null, name), h("dd", null, text)]));

/** @param {any} r @param {any} members */
const requestUpdate = (r, members) => ({ method: "PUT", target: target(`${REPLICATORS}/{}/replication-info`, [r.replicatorArn]),
  body: { currentVersion: r.currentVersion, ...buildDirection(findSides(r)), ...members } });

/** @param {import("../main.js").Context} ctx @param {any} r */
export function editFilters(ctx, r) {
  const { flow } = findSides(r);
  begin({ title: `Edit the filters of ${r.replicatorName}`, verb: "Apply changes", fields: () => filterFields(flow),
    wish: (f) => requestUpdate(r, readFilters(f, flow)),
    plan: (_, f) => [settingsList(describeFilters(readFilters(f, flow))), h("p.hint", null, "Topics that are no longer selected stay at the target, and receive no more records.")],
    command: (f) => [`klamm replicator update ${r.replicatorName}`, ...listFilterOptions(readFilters(f, flow), flow)].join(" "), done: ctx.reload });
}

/** The log delivery in the form that destinations.js takes. @param {any} r */
export const toLoggingInfo = (r) => ({ brokerLogs: r.logDelivery?.replicatorLogDelivery });

/** @param {FormData} f */
export const buildLogDelivery = (f) => ({ replicatorLogDelivery: buildLoggingInfo(f).brokerLogs });

/** @param {FormData} f */
export const listLogOptions = (f) => [["logGroup", "log-group"], ["logBucket", "log-bucket"], ["logPrefix", "log-prefix"]]
  .filter(([name]) => value(f, name)).map(([name, option]) => `--${option} ${quoted(value(f, name))}`);

/** @param {import("../main.js").Context} ctx @param {any} r */
export function editLogDelivery(ctx, r) {
  begin({ title: `Edit the log delivery of ${r.replicatorName}`, verb: "Apply changes", fields: () => destinationFields(toLoggingInfo(r)),
    wish: (f) => requestUpdate(r, { logDelivery: buildLogDelivery(f) }),
    plan: (_, f) => settingsList([["Log group", value(f, "logGroup") || "off"], ["Log bucket", value(f, "logBucket") ? `s3://${value(f, "logBucket")}/${value(f, "logPrefix")}` : "off"]]),
    command: (f) => [`klamm replicator update ${r.replicatorName}`, ...listLogOptions(f), !value(f, "logGroup") && "--no-log-group", !value(f, "logBucket") && "--no-log-bucket"].filter(Boolean).join(" "),
    done: ctx.reload });
}
