"""An idempotent producer's first batch is not overtaken on a new partition."""
from batches import make_batch
from harness import run, until
from produce_fetch_limits_test import connect, one_broker, produce

NOT_LEADER_OR_FOLLOWER = 6


def a_new_partition_waits_for_the_first_batch_but_not_for_ever():
    def send(topic, sequence):
        response, = produce(connection, topic, [0], make_batch([b"value"], producer=(7, sequence)))
        return response["error_code"], response["base_offset"]

    with one_broker() as c:
        c.topic("new", replicas=[[1]])
        c.topic("recreated", replicas=[[1]])
        connection = connect(c)
        assert send("new", 1)[0] == NOT_LEADER_OR_FOLLOWER
        until(lambda: send("new", 0) == (0, 0), 10, "the first batch is appended")
        assert send("new", 1) == (0, 1)

        assert send("recreated", 500)[0] == NOT_LEADER_OR_FOLLOWER
        until(lambda: send("recreated", 500) == (0, 0), 10, "a sequence from before the topic is accepted", 0.2)


if __name__ == "__main__":
    run([a_new_partition_waits_for_the_first_batch_but_not_for_ever])
