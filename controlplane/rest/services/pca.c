/* AWS Private CA. */
#include "controlplane/aws/pca/pca.h"
#include "controlplane/permissions/rows.h"
#include "controlplane/rest/protocols.h"
#include "controlplane/rest/services/pca_models.h"

static const struct permission permissions[] = {
    ROW("CreateCertificateAuthority", ON(NEW_AUTHORITY, NOTHING), TAGS(ADDED, MEMBER("Tags[]"))),
    ROW("CreateCertificateAuthority", ACTION("acm-pca:TagCertificateAuthority"), ON(NEW_AUTHORITY, NOTHING),
        TAGS(ADDED, MEMBER("Tags[]")), IF(MEMBER("Tags[]")), STRICT),
    ROW("ListCertificateAuthorities"),
    ROW("IssueCertificate", ON(AUTHORITY, MEMBER("CertificateAuthorityArn")),
        KEYS(KEY("acm-pca:TemplateArn", MEMBER("TemplateArn")))),
    ROW("DescribeCertificateAuthority", ON(AUTHORITY, MEMBER("CertificateAuthorityArn"))),
    ROW("UpdateCertificateAuthority", ON(AUTHORITY, MEMBER("CertificateAuthorityArn"))),
    ROW("DeleteCertificateAuthority", ON(AUTHORITY, MEMBER("CertificateAuthorityArn"))),
    ROW("RestoreCertificateAuthority", ON(AUTHORITY, MEMBER("CertificateAuthorityArn"))),
    ROW("GetCertificateAuthorityCsr", ON(AUTHORITY, MEMBER("CertificateAuthorityArn"))),
    ROW("GetCertificateAuthorityCertificate", ON(AUTHORITY, MEMBER("CertificateAuthorityArn"))),
    ROW("ImportCertificateAuthorityCertificate", ON(AUTHORITY, MEMBER("CertificateAuthorityArn"))),
    ROW("GetCertificate", ON(AUTHORITY, MEMBER("CertificateAuthorityArn"))),
    ROW("RevokeCertificate", ON(AUTHORITY, MEMBER("CertificateAuthorityArn"))),
    ROW("CreatePermission", ON(AUTHORITY, MEMBER("CertificateAuthorityArn"))),
    ROW("ListPermissions", ON(AUTHORITY, MEMBER("CertificateAuthorityArn"))),
    ROW("DeletePermission", ON(AUTHORITY, MEMBER("CertificateAuthorityArn"))),
    ROW("ListTags", ON(AUTHORITY, MEMBER("CertificateAuthorityArn"))),
    ROW("TagCertificateAuthority", ON(AUTHORITY, MEMBER("CertificateAuthorityArn")),
        TAGS(ADDED, MEMBER("Tags[]"))),
    ROW("UntagCertificateAuthority", ON(AUTHORITY, MEMBER("CertificateAuthorityArn")),
        TAGS(REMOVED, MEMBER("Tags[]"))),
    ROW("GetPolicy", ON(AUTHORITY, MEMBER("ResourceArn"))),
    ROW("PutPolicy", ON(AUTHORITY, MEMBER("ResourceArn"))),
    ROW("DeletePolicy", ON(AUTHORITY, MEMBER("ResourceArn"))),
    { .operation = NULL },
};

const struct aws_service pca_service = {
    .id = 7, .signing_name = "acm-pca", .title = "AWS Private CA",
    .protocol = &target_protocol, .target_prefix = "ACMPrivateCA.", .message_member = "message",
    .operations = pca_operations, .permissions = permissions, .models = pca_models, .has_dry_runs = true,
};
