"""A cluster's life in short: everything that a version can store is stored, told, and used again.

    story = live(dev)          # writes
    told(dev, story)           # {name: value} of all that a client can read
    go_on(dev, story)          # the same clients go on where they were
"""
import itertools

import records
from botocore.exceptions import ClientError
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, ResourceType
from harness import until

PARTITIONS = 3
COUNT = 600
PROPERTIES = b"log.retention.hours=100\nauto.create.topics.enable=true\n"


def isolation(bootstrap, topic, level="read_committed"):
    """[(offset, key, value)] of partition 0, as readers of this isolation level see it."""
    consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": "reader", "log_level": 0, "isolation.level": level,
                         "enable.auto.commit": False, "enable.partition.eof": True, "auto.offset.reset": "error"})
    consumer.assign([TopicPartition(topic, 0, 0)])
    found = []
    for message in iter(lambda: consumer.poll(60), None):
        if message.error():
            break
        found.append((message.offset(), message.key(), message.value()))
    consumer.close()
    return found


def transactional(bootstrap, name):
    producer = Producer({"bootstrap.servers": bootstrap, "transactional.id": name, "linger.ms": 0})
    producer.init_transactions(60)
    return producer


def transact(producer, topic, values, commit):
    producer.begin_transaction()
    for value in values:
        producer.produce(topic, value, key=value[:1], partition=0)
    producer.flush(60)
    if commit is not None:
        (producer.commit_transaction if commit else producer.abort_transaction)(60)


def write_topics(bootstrap):
    for codec in records.CODECS:
        records.create_topic(bootstrap, f"all-{codec}", PARTITIONS, replicas=3)
        acked = records.produce(bootstrap, f"all-{codec}", PARTITIONS, range(COUNT), codec=codec)
        assert len(acked) == COUNT, codec
    records.create_topic(bootstrap, "small", 1, replicas=3,
                         config={"cleanup.policy": "compact", "segment.bytes": "1048576",
                                 "min.cleanable.dirty.ratio": "0.01", "segment.ms": "500"})
    records.create_topic(bootstrap, "paid", 1, replicas=3, config={"retention.ms": "-1"})
    producer = Producer({"bootstrap.servers": bootstrap, "acks": "all", "linger.ms": 5})
    for i in range(3000):
        producer.produce("small", b"%d" % i * 200, key=b"k%d" % (i % 50), partition=0)
        producer.poll(0)
    producer.produce("small", None, key=b"k7", partition=0)
    assert producer.flush(60) == 0


def write_transactions(bootstrap):
    """One producer stays in its transaction; the next one of its name ends that."""
    done, undone, open_one = (transactional(bootstrap, f"tx-{n}") for n in ("done", "undone", "open"))
    for i in range(5):
        transact(done, "paid", [b"c%d" % i], True)
        transact(undone, "paid", [b"a%d" % i], False)
    transact(open_one, "paid", [b"open"], None)
    transact(done, "paid", [b"behind"], True)
    return open_one


def commit_offsets(bootstrap):
    for protocol in ("classic", "consumer"):
        consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": f"by-{protocol}", "group.protocol": protocol,
                             "auto.offset.reset": "earliest", "enable.auto.commit": False})
        consumer.subscribe(["all-none"])
        until(lambda c=consumer: c.consume(100, 0.5), 60, f"a member by the {protocol} protocol reads")
        consumer.commit(offsets=[TopicPartition("all-none", p, 50 + p, metadata=f"m{p}") for p in range(PARTITIONS)],
                        asynchronous=False)
        consumer.close()


def set_configs(bootstrap):
    admin = AdminClient({"bootstrap.servers": bootstrap})
    for kind, name, key, value in ((ResourceType.TOPIC, "all-none", "max.message.bytes", "2000000"),
                                   (ResourceType.BROKER, "1", "log.cleaner.threads", "2"),
                                   (ResourceType.GROUP, "by-consumer", "consumer.session.timeout.ms", "50000")):
        entry = ConfigEntry(key, value, incremental_operation=AlterConfigOpType.SET)
        resource = ConfigResource(kind, name, incremental_configs=[entry])
        admin.incremental_alter_configs([resource])[resource].result(30)


def use_rest(dev):
    client = dev.client()
    made = client.create_configuration(Name="kept", KafkaVersions=["4.3.0"], ServerProperties=PROPERTIES)
    client.update_configuration(Arn=made["Arn"], ServerProperties=PROPERTIES + b"num.partitions=2\n")
    client.tag_resource(ResourceArn=dev.arn, Tags={"team": "castle", "empty": ""})
    dev.klamm("cluster", "configure", "dev", "kept")
    dev.klamm("cluster", "grow", "dev", "--volume-gib", "200")
    # The policy must not act: a volume's usage depends on the free space of this machine's disk.
    dev.klamm("cluster", "autoscale", "dev", "--target", "60", "--max-gib", "200")
    return made["Arn"]


def make_group(dev):
    """A security group with a tag and a rule beside the one it begins with; None: the version has none."""
    ec2 = dev.client("ec2")
    try:
        group = ec2.create_security_group(GroupName="kept", Description="clients")["GroupId"]
    except ClientError as e:
        assert e.response["Error"]["Code"] == "InvalidAction", e
        return None
    ec2.authorize_security_group_ingress(GroupId=group, IpPermissions=[
        {"IpProtocol": "tcp", "FromPort": 9092, "ToPort": 9092, "IpRanges": [{"CidrIp": "10.0.0.0/8"}]}])
    ec2.create_tags(Resources=[group], Tags=[{"Key": "team", "Value": "castle"}])
    return group


def issue(pca, authority, csr, template, days=30):
    arn = pca.issue_certificate(CertificateAuthorityArn=authority, Csr=csr.encode(), SigningAlgorithm="SHA256WITHECDSA",
                                TemplateArn=f"arn:aws:acm-pca:::template/{template}/V1",
                                Validity={"Type": "DAYS", "Value": days})["CertificateArn"]
    return arn, pca.get_certificate(CertificateAuthorityArn=authority, CertificateArn=arn)["Certificate"]


def make_authority(dev):
    """A root authority and the certificate of a client, whose request is that of an authority in waiting; None: the
    version has none."""
    pca, made = dev.client("acm-pca"), []
    for kind in ("ROOT", "SUBORDINATE"):
        try:
            made.append(pca.create_certificate_authority(CertificateAuthorityType=kind, CertificateAuthorityConfiguration={
                "KeyAlgorithm": "EC_prime256v1", "SigningAlgorithm": "SHA256WITHECDSA", "Subject": {"CommonName": kind}},
                Tags=[{"Key": "team", "Value": "castle"}])["CertificateAuthorityArn"])
        except ClientError as e:
            assert e.response["ResponseMetadata"]["HTTPStatusCode"] == 403, e
            return None
    csr, of_client = (pca.get_certificate_authority_csr(CertificateAuthorityArn=arn)["Csr"] for arn in made)
    _, own = issue(pca, made[0], csr, "RootCACertificate", 3000)
    pca.import_certificate_authority_certificate(CertificateAuthorityArn=made[0], Certificate=own.encode())
    return {"arn": made[0], "csr": of_client, "certificate": issue(pca, made[0], of_client, "EndEntityClientAuthCertificate")[0]}


def told_by_authority(dev, made):
    pca, on = dev.client("acm-pca"), {"CertificateAuthorityArn": made["arn"]}
    yield "authority", pca.describe_certificate_authority(**on)["CertificateAuthority"]
    yield "its certificate", pca.get_certificate_authority_certificate(**on)["Certificate"]
    yield "a client's certificate", pca.get_certificate(CertificateArn=made["certificate"], **on)["Certificate"]


def live(dev):
    story = {"configuration": use_rest(dev), "group": make_group(dev), "authority": make_authority(dev)}
    write_topics(dev.bootstrap)
    story["open"] = write_transactions(dev.bootstrap)
    commit_offsets(dev.bootstrap)
    set_configs(dev.bootstrap)
    return story


def told_by_rest(dev, story):
    client, arn = dev.client(), story["configuration"]
    if story["group"]:
        yield "security group", dev.client("ec2").describe_security_groups(GroupIds=[story["group"]])["SecurityGroups"]
    if story["authority"]:
        yield from told_by_authority(dev, story["authority"])
    info = client.describe_cluster(ClusterArn=dev.arn)["ClusterInfo"]
    for name in ("State", "ClusterName", "CurrentBrokerSoftwareInfo", "BrokerNodeGroupInfo", "NumberOfBrokerNodes",
                 "EnhancedMonitoring", "CreationTime", "Tags", "CurrentVersion"):
        yield f"cluster {name}", info.get(name)
    yield "bootstrap", client.get_bootstrap_brokers(ClusterArn=dev.arn)["BootstrapBrokerString"]
    yield "configurations", client.list_configurations()["Configurations"]
    for revision in (1, 2):
        found = client.describe_configuration_revision(Arn=arn, Revision=revision)
        yield f"revision {revision}", (found["ServerProperties"], found["CreationTime"])
    nodes = client.list_nodes(ClusterArn=dev.arn)["NodeInfoList"]
    yield "brokers", sorted((n["BrokerNodeInfo"]["BrokerId"], n["BrokerNodeInfo"]["ClientSubnet"],
                             tuple(n["BrokerNodeInfo"]["Endpoints"])) for n in nodes if "BrokerNodeInfo" in n)
    operations = client.list_cluster_operations(ClusterArn=dev.arn)["ClusterOperationInfoList"]
    yield "operations", [(o["OperationArn"], o["OperationType"], o["OperationState"], o["EndTime"]) for o in operations]


def configs(bootstrap, kind, name):
    admin, resource = AdminClient({"bootstrap.servers": bootstrap}), ConfigResource(kind, name)
    found = admin.describe_configs([resource])[resource].result(60)
    return {key: entry.value for key, entry in found.items() if not entry.is_default}


def newest(found):
    """Compaction may take what is older at any moment."""
    return {key: (offset, value) for offset, key, value in found}


def told_by_brokers(bootstrap):
    for codec in records.CODECS:
        found = records.consume(bootstrap, f"all-{codec}", PARTITIONS, least=COUNT)
        assert len(found) == COUNT, (codec, len(found))
        yield f"records in {codec}", found
    yield "compacted", newest(isolation(bootstrap, "small"))
    yield "committed", isolation(bootstrap, "paid")
    for group, p in itertools.product(("by-classic", "by-consumer"), range(PARTITIONS)):
        consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": group})
        at = consumer.committed([TopicPartition("all-none", p)], 60)[0]
        yield f"offset of {group} in {p}", (at.offset, at.metadata)
        consumer.close()
    for topic in ("all-none", "small", "paid"):
        yield f"configs of {topic}", configs(bootstrap, ResourceType.TOPIC, topic)
    yield "threads of broker 1", configs(bootstrap, ResourceType.BROKER, "1").get("log.cleaner.threads")
    yield "configs of a group", configs(bootstrap, ResourceType.GROUP, "by-consumer").get("consumer.session.timeout.ms")


def told(dev, story):
    return {**dict(told_by_rest(dev, story)), **dict(told_by_brokers(dev.bootstrap))}


def go_on(dev, story):
    """Transactions, groups and the control plane go on where they were."""
    story.pop("open")  # its successor aborts what it left
    successor = transactional(dev.bootstrap, "tx-open")
    transact(successor, "paid", [b"after"], True)
    right = [b"c%d" % i for i in range(5)] + [b"behind", b"after"]
    until(lambda: [value for _, _, value in isolation(dev.bootstrap, "paid")] == right, 30, f"readers see {right}")
    if story["authority"]:  # its key opens too
        issue(dev.client("acm-pca"), story["authority"]["arn"], story["authority"]["csr"], "EndEntityCertificate")
    dev.klamm("cluster", "reboot", "dev", "1", "2", "3")
    assert dev.client().describe_cluster(ClusterArn=dev.arn)["ClusterInfo"]["State"] == "ACTIVE"
    assert len(records.consume(dev.bootstrap, "all-zstd", PARTITIONS, least=COUNT)) == COUNT
