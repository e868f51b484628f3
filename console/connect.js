// @ts-check
/** connect - how clients reach a cluster: addresses of each way in, and what each kind of client is told. */
import { h } from "./dom.js";
import { slug } from "./text.js";
import { code, note, one, panel, tabs } from "./ui.js";

/**
 * @typedef {{id: string, name: string, member: string, protocol: string, mechanism?: string, shows: string}} Way
 * @type {Way[]}
 */
const ways = [
  { id: "plaintext", name: "Plaintext", member: "bootstrapBrokerString", protocol: "PLAINTEXT", shows: "no encryption and no authentication" },
  { id: "tls", name: "TLS", member: "bootstrapBrokerStringTls", protocol: "SSL", shows: "connections are encrypted with TLS" },
  { id: "scram", name: "SASL/SCRAM", member: "bootstrapBrokerStringSaslScram", protocol: "SASL_SSL", mechanism: "SCRAM-SHA-512", shows: "connections are encrypted with TLS. Clients authenticate with a username and password" },
  { id: "iam", name: "IAM", member: "bootstrapBrokerStringSaslIam", protocol: "SASL_SSL", mechanism: "AWS_MSK_IAM", shows: "connections are encrypted with TLS. Clients authenticate with an IAM access key" },
  { id: "public-tls", name: "Public TLS", member: "bootstrapBrokerStringPublicTls", protocol: "SSL", shows: "this is a public listener. Clients authenticate with a TLS certificate" },
  { id: "public-scram", name: "Public SASL/SCRAM", member: "bootstrapBrokerStringPublicSaslScram", protocol: "SASL_SSL", mechanism: "SCRAM-SHA-512", shows: "this is a public listener. Clients authenticate with a username and password" },
  { id: "public-iam", name: "Public IAM", member: "bootstrapBrokerStringPublicSaslIam", protocol: "SASL_SSL", mechanism: "AWS_MSK_IAM", shows: "this is a public listener. Clients authenticate with an IAM access key" },
];

const TLS_FILE = "ca.crt";

/** @param {Way} w @param {string} servers */
function java(w, servers) {
  const lines = [`bootstrap.servers=${servers}`, `security.protocol=${w.protocol}`];
  if (w.protocol !== "PLAINTEXT") lines.push("ssl.truststore.type=PEM", `ssl.truststore.location=${TLS_FILE}`);
  if (w.mechanism) lines.push(`sasl.mechanism=${w.mechanism}`);
  if (w.mechanism === "SCRAM-SHA-512")
    lines.push('sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="NAME" password="PASSWORD";');
  if (w.mechanism === "AWS_MSK_IAM")
    lines.push("sasl.jaas.config=software.amazon.msk.auth.iam.IAMLoginModule required;", "sasl.client.callback.handler.class=software.amazon.msk.auth.iam.IAMClientCallbackHandler");
  return lines.join("\n");
}

/** What librdkafka is told. Access keys reach it by a token that the application makes. @param {Way} w @param {string} servers */
function librdkafka(w, servers) {
  /** @type {[string, string][]} */
  const found = [["bootstrap.servers", servers], ["security.protocol", w.protocol.toLowerCase()]];
  if (w.protocol !== "PLAINTEXT") found.push(["ssl.ca.location", TLS_FILE]);
  if (w.mechanism === "SCRAM-SHA-512") found.push(["sasl.mechanism", w.mechanism], ["sasl.username", "NAME"], ["sasl.password", "PASSWORD"]);
  if (w.mechanism === "AWS_MSK_IAM") found.push(["sasl.mechanism", "OAUTHBEARER"]);
  return found;
}

/** @param {Way} w @param {string} servers */
function kcat(w, servers) {
  if (w.mechanism === "AWS_MSK_IAM") return "# kcat does not support IAM authentication. Use another listener, or a Java or Python client.";
  const more = librdkafka(w, servers).slice(w.protocol === "PLAINTEXT" ? 2 : 1).map(([k, v]) => ` \\\n  -X ${k}=${v}`).join("");
  return `kcat -b ${servers}${more} \\\n  -t TOPIC -C -o beginning -e`;
}

/** @param {Way} w @param {string} servers @param {string} region */
function python(w, servers, region) {
  const iam = w.mechanism === "AWS_MSK_IAM";
  const lines = librdkafka(w, servers).map(([k, v]) => `    "${k}": "${v}",`);
  const head = iam ? ["from aws_msk_iam_sasl_signer import MSKAuthTokenProvider", "from confluent_kafka import Producer", "",
    "def token(_):", `    auth_token, expiry_ms = MSKAuthTokenProvider.generate_auth_token("${region}")`, "    return auth_token, expiry_ms / 1000", ""]
    : ["from confluent_kafka import Producer", ""];
  return [...head, "producer = Producer({", ...lines, ...(iam ? ['    "oauth_cb": token,'] : []), "})",
    'producer.produce("TOPIC", b"hello")', "producer.flush()"].join("\n");
}

/** @param {Way} w @param {string} name */
const terraform = (w, name) => [`data "aws_msk_cluster" "${slug(name)}" {`, `  cluster_name = "${name}"`, "}", "",
  `data "aws_msk_bootstrap_brokers" "${slug(name)}" {`, `  cluster_arn = data.aws_msk_cluster.${slug(name)}.arn`, "}", "",
  'output "bootstrap" {', `  value = data.aws_msk_bootstrap_brokers.${slug(name)}.${{ PLAINTEXT: "bootstrap_brokers", SSL: "bootstrap_brokers_tls", SASL_SSL: w.id.endsWith("iam") ? "bootstrap_brokers_sasl_iam" : "bootstrap_brokers_sasl_scram" }[w.protocol]}`, "}"].join("\n");

/**
 * @param {any} bootstrap of GetBootstrapBrokers @param {string} cluster @param {string} region
 * @param {{ui: any, redraw: () => void}} ctx
 */
export function connectionBox(bootstrap, cluster, region, ctx) {
  const open = ways.filter((w) => bootstrap[w.member]);
  if (!open.length) return note("", "No bootstrap brokers are available yet.");
  const way = open.find((w) => w.id === ctx.ui.way) || open[0], servers = bootstrap[way.member];
  const kinds = { Java: java(way, servers), librdkafka: librdkafka(way, servers).map(([k, v]) => `${k}=${v}`).join("\n"), kcat: kcat(way, servers), Python: python(way, servers, region), Terraform: terraform(way, cluster) };
  const kind = /** @type {keyof typeof kinds} */ (ctx.ui.kind in kinds ? ctx.ui.kind : "Java");
  return h("div.stack", null,
    tabs(open.map((w) => w.name), way.name, (name) => { ctx.ui.way = open.find((w) => w.name === name)?.id; ctx.redraw(); }, "Listener"),
    panel(way.name, one(servers, "bootstrap brokers"), h("p.small.quiet", null, `${way.shows[0].toUpperCase()}${way.shows.slice(1)}.`,
      way.protocol !== "PLAINTEXT" && [" Clients must trust klammd's CA certificate, ", h("code", null, "pki/ca.crt"), " in klammd's data directory."])),
    h("div.stack.tight", null, tabs(Object.keys(kinds), kind, (name) => { ctx.ui.kind = name; ctx.redraw(); }, "Client"), panel(kind, code(kinds[kind], `${kind} snippet`))));
}
