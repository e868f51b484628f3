"""Certificate authorities for tests that need one to exist."""
from rest_test import client

ALGORITHM = "SHA256WITHECDSA"


def pending_authority() -> str:
    """Returns the ARN of a new root CA that has no certificate yet."""
    configuration = {"KeyAlgorithm": "EC_prime256v1", "SigningAlgorithm": ALGORITHM, "Subject": {"CommonName": "root"}}
    response = client("acm-pca").create_certificate_authority(
        CertificateAuthorityType="ROOT", CertificateAuthorityConfiguration=configuration)
    return str(response["CertificateAuthorityArn"])


def active_authority() -> str:
    """Returns the ARN of a new root CA with a self-signed certificate."""
    pca, arn = client("acm-pca"), pending_authority()
    issued = pca.issue_certificate(
        CertificateAuthorityArn=arn, Csr=pca.get_certificate_authority_csr(CertificateAuthorityArn=arn)["Csr"],
        SigningAlgorithm=ALGORITHM, TemplateArn="arn:aws:acm-pca:::template/RootCACertificate/V1",
        Validity={"Type": "YEARS", "Value": 1})["CertificateArn"]
    certificate = pca.get_certificate(CertificateAuthorityArn=arn, CertificateArn=issued)["Certificate"]
    pca.import_certificate_authority_certificate(CertificateAuthorityArn=arn, Certificate=certificate)
    return arn
