/* transfer - the requests with which klammd copies a stopped controller's files between two nodes. They are
 * sent as the member `with` of an ASK_TRANSFER (ask.h), only to agents whose polls have `transfers`.
 *
 *   {step: "list",  revision}                     -> {files: [{path, bytes, sha256}]}, sorted by path
 *   {step: "read",  revision, path, offset}       -> {data}, base64 of at most TRANSFER_CHUNK_BYTES
 *   {step: "clear", revision}                     -> {}
 *   {step: "write", revision, path, offset, data} -> {}
 *
 * Paths are relative to the controller's data directory. "list" flushes what it lists to disk. The agent
 * refuses every step unless the process is stopped and `revision` is that of its desired state, so a delayed
 * request cannot touch a volume that is in use. Each step can be repeated. */
#ifndef KLAMM_API_AGENT_TRANSFER_H
#define KLAMM_API_AGENT_TRANSFER_H

#define TRANSFER_FAILED "TRANSFER_FAILED"
/* The error while the volume is waiting for its encryption key. */
#define TRANSFER_NOT_READY "TRANSFER_NOT_READY"

enum {
    TRANSFER_CHUNK_BYTES = 256 * 1024,
    TRANSFER_FILES_MAX = 1000,
    TRANSFER_GIB_MAX = 4, /* the agent computes the checksums on its loop */
    TRANSFER_DEPTH_MAX = 8,
};

#endif
