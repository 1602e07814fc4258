"""Dramatiq. Its script uses keys that it does not declare, so in a cluster its namespace is a hash tag."""
import dramatiq
from dramatiq.brokers.redis import RedisBroker

from recovery import connect
from recovery_jobs import mark, name, send_jobs

client = connect(name)
namespace = "{" + name + "}"
dramatiq.set_broker(RedisBroker(client=client, namespace=namespace))
actor = dramatiq.actor(mark)

if __name__ == "__main__":
    send_jobs(
        ["-m", "dramatiq", "recovery_dramatiq", "--processes", "1", "--threads", "4"],
        send=actor.send,
        is_kept=lambda message: client.hexists(f"{namespace}:default.msgs", message.options["redis_message_id"]),
    )
