// @ts-check
/** all - the screens by the names that addresses have for them. */
import { h } from "../dom.js";
import { alarm } from "./alarm.js";
import { alarms } from "./alarms.js";
import { balance } from "./balance.js";
import { brokers } from "./brokers.js";
import { configuration } from "./configuration.js";
import { configurations } from "./configurations.js";
import { events } from "./events.js";
import { group } from "./group.js";
import { groups } from "./groups.js";
import { logs } from "./logs.js";
import { metrics } from "./metrics.js";
import { nodes } from "./nodes.js";
import { operations } from "./operations.js";
import { overview } from "./overview.js";
import { replicator } from "./replicator.js";
import { replicators } from "./replicators.js";
import { security } from "./security.js";
import { settings } from "./settings.js";
import { storage } from "./storage.js";
import { summary } from "./summary.js";
import { top } from "./top.js";
import { topic } from "./topic.js";
import { topics } from "./topics.js";

/** @type {import("../main.js").Screen} */
const lost = { title: () => "Not found", calls: 1, load: async () => ({}), view: () => h("p", null, "Page not found. ", h("a", { href: "#/" }, "Go to the overview")) };

/** With a label: in the list at the side. Names that end with "/" take one more word. */
export const screens = {
  /** @type {Record<string, import("../main.js").Screen>} */
  global: { overview, alarms: { ...alarms, label: "All alarms" }, "alarms/": alarm, nodes, configurations, "configurations/": configuration,
    replicators, "replicators/": replicator, lost },
  /** @type {Record<string, import("../main.js").Screen>} */
  cluster: { summary, metrics, topics, "topics/": topic, groups, "groups/": group, top, alarms, "alarms/": alarm, logs,
    brokers, storage, security, settings, operations, balance, events },
};
