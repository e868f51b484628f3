/* secrets - the calls of AWS Secrets Manager (2017-10-17): secrets with versions, stages, tags and
 * a policy.
 *
 * A value is sealed by the secret's KMS key (controlplane/aws/secrets/kms.h), or by
 * alias/aws/secretsmanager. Secrets are not rotated. The resource policy controls access (allow.h). The
 * handlers check the caller's KMS permissions when they use a key, so that the check always concerns the
 * key that protects the version.
 *
 *   secret     name, description, kmsKeyId (as given; absent: none), created, changed, policy, tags,
 *              deletionMs (absent: it stays), versions {id: version}
 *   version    created, stages [..], key (ARN), generation (of its material; absent: 0), binary, sealed */
#ifndef KLAMM_CONTROLPLANE_AWS_SECRETS_SECRETS_H
#define KLAMM_CONTROLPLANE_AWS_SECRETS_SECRETS_H

#include "controlplane/aws/secrets/kms.h"

#define SECRET_CURRENT "AWSCURRENT"
#define SECRET_PENDING "AWSPENDING"
#define SECRET_PREVIOUS "AWSPREVIOUS"
#define SECRET_ARN_PREFIX "arn:aws:secretsmanager:"

extern const struct aws_operation secrets_operations[];
extern const struct tag_rules secret_tags;

/* Refusals by the service's names. */
#define secret_wrong(c, ...) target_refuse(c, "InvalidParameterException", __VA_ARGS__)
#define secret_unfit(c, ...) target_refuse(c, "InvalidRequestException", __VA_ARGS__)

/* The ARN of the secret that SecretId names by its name, its ARN, or that without the last seven
 * characters; in the arena. NULL: refused. One that is to be deleted is refused unless `deleted`.
 */
const char *secret_find(struct call *c, bool deleted);
/* The same without a word; NULL: there is none. */
const char *secret_named(struct call *c, const char *id);
/* {ARN, Name} and what `more`, which is taken over, has. */
json_t *secret_told(struct call *c, const char *arn, json_t *more);

/* secret_versions.c */
/* Whether the body has a value. */
bool secret_is_given(struct call *c);
/* `secret` with the body's value as a version under ClientRequestToken, with `stages` (taken over).
 * Sets `ret_id`; false: refused. One that is there with the same value stays as it is. */
bool secret_add_version(struct call *c, const char *arn, json_t *secret, json_t *stages,
                        const char **ret_id);
/* The id of the version that is AWSCURRENT, borrowed; NULL: there is none, or no such secret. */
const char *secret_current(struct call *c, const char *arn);
/* Returns the ID of the version with a staging label, borrowed, or NULL. */
const char *secret_version_at(const json_t *secret, const char *stage);
/* Returns the ARN of the key that protects the current version, borrowed, or NULL if there is none. */
const char *secret_current_key(struct call *c, const char *arn);
/* Appends the current value for klammd's own use, without a permission check. False: it cannot be read; the
 * call is not refused for that. */
bool secret_read(struct call *c, const char *arn, struct buf *ret, const char **ret_id);
/* Re-encrypts `version` in place with another key, without a permission check. False: refused. */
bool secret_reseal_version(struct call *c, const char *arn, const char *id, json_t *version, const char *key);
void secret_get_value(struct call *c);
void secret_put_value(struct call *c);
void secret_list_versions(struct call *c);
void secret_update_stage(struct call *c);
/* {id: [stage]} of all versions that have one. */
json_t *secret_stages(const json_t *secret);

/* secret_key.c */
/* Returns the ID, ARN or alias of the key for new versions. */
const char *secret_key_id(const json_t *secret);
/* Checks the KMS permissions that storing a value requires. False: refused. */
bool secret_allow_new_value(struct call *c, const struct kms_secret_use *use);
/* Sets the key ("": the AWS managed key) in `secret`, a document that is not stored yet, and re-encrypts the
 * versions labeled AWSCURRENT, AWSPENDING and AWSPREVIOUS. A version keeps its key if that key is unusable,
 * or if the caller lacks kms:Decrypt on it or kms:Encrypt on the new key. May refuse the call. */
void secret_set_key(struct call *c, const char *arn, json_t *secret, const char *id);
/* Re-encrypts the versions that an older release left under a previous key. Checks no permissions. */
void secret_finish_key_changes(struct call *c);

/* secret_password.c */
void secret_random_password(struct call *c);

/* secret_policy.c */
void secret_get_policy(struct call *c);
void secret_put_policy(struct call *c);
void secret_delete_policy(struct call *c);

/* secret_list.c */
/* What DescribeSecret tells, without ARN and name. */
json_t *secret_described(const json_t *secret);
void secret_list(struct call *c);

#endif
