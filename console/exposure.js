// @ts-check
/** exposure - whether a cluster accepts unauthenticated or unencrypted clients, by the rules of api/rest/exposure.h. */
import { note } from "./ui.js";

/** @param {any} provisioned the member `provisioned` of DescribeClusterV2 */
export function accessOf({ clientAuthentication: auth = {}, encryptionInfo }) {
  const plaintext = encryptionInfo?.encryptionInTransit?.clientBroker !== "TLS";
  const certificates = auth.tls?.enabled ?? (auth.tls?.certificateAuthorityArnList || []).length > 0;
  const scram = Boolean(auth.sasl?.scram?.enabled), iam = Boolean(auth.sasl?.iam?.enabled);
  // The plaintext listener has no authentication, whatever clientAuthentication says.
  const unauthenticated = plaintext || (auth.unauthenticated?.enabled ?? !(certificates || scram || iam));
  return { plaintext, certificates, scram, iam, unauthenticated };
}

/** A warning for an open cluster; false for any other. @param {any} provisioned */
export function exposureNote(provisioned) {
  const { plaintext, unauthenticated } = accessOf(provisioned);
  return unauthenticated && note("warn", `This cluster accepts unauthenticated ${plaintext ? "and unencrypted " : ""}connections from any client that can reach it.`);
}
