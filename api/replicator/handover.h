/* handover - the members of the spec and the status that block writes at the source, and that finish topics
 * at the target. Topics have their names at the source.
 *
 *   spec    blocks: {<topic>: {id, state, saved}}, finish: {id, topics: [name]}
 *   status  blocks: {<topic>: {id, state, saved, error}}, finish: {id, results: {<topic>: result}}
 *   result  {changed: {<setting>: value}, left: {<setting>: value}}, or {error}
 *
 * A block consists of two topic settings, because ACLs do not bind superusers or IAM clients, and a topic's
 * first ACL can lock out its readers. The size limit is exactly that of a transaction marker, so transactions
 * can still end. Brokers do not compress markers, and gzip makes every other batch exceed the limit.
 *
 * klammd stores the state of each block. The process repeats `id` and `state` once it has done this work, or
 * with an `error` if it cannot:
 *
 *   PREPARING   reads the topic's overrides of the two settings into `saved`
 *   BLOCKING    sets the block, and waits until every broker shows it
 *   BLOCKED     changes nothing, and reports only an error: that the block no longer holds
 *   UNBLOCKING  restores `saved`, and waits until no broker shows the block
 *
 * Each of the status's `topics` has the `finish` result that a request would have, once it is known. Release
 * 0.3.0 ignores all of this, and its status lacks `blocks`. */
#ifndef KLAMM_API_REPLICATOR_HANDOVER_H
#define KLAMM_API_REPLICATOR_HANDOVER_H

#define BLOCK_LIMIT_NAME "max.message.bytes"
#define BLOCK_LIMIT_VALUE "78"
#define BLOCK_CODEC_NAME "compression.type"
#define BLOCK_CODEC_VALUE "gzip"

#endif
