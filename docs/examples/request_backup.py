import asyncio, json, os, sys, uuid
from bullmq import Queue
from redis.asyncio import Redis

STREAM = "{etcd-kloset}:events"


async def main(cluster: str) -> int:
    redis = Redis.from_url(os.environ["REDIS_URL"], decode_responses=True)
    queue = Queue("requests", {"connection": os.environ["REDIS_URL"], "prefix": "{etcd-kloset}"})

    # Note the end of the stream first, so that no event is missed.
    newest = await redis.xrevrange(STREAM, count=1)
    position = newest[0][0] if newest else "0"
    request = str(uuid.uuid4())
    job = {"version": 1, "request": request, "cluster": cluster, "trigger": "queue"}
    await queue.add("request", job, {"jobId": request, "attempts": 5, "removeOnComplete": True, "removeOnFail": 1000})

    outcomes, wanted = {}, request
    while wanted not in outcomes:
        for _, entries in await redis.xread({STREAM: position}, block=2000):
            for position, fields in entries:
                event = json.loads(fields["event"])
                data = event["data"]
                if event["type"] == "backup.requested" and data["request"] == request:
                    wanted = data["backup"]
                if event["type"] in ("backup.committed", "backup.failed", "request.refused"):
                    outcomes[data.get("backup") or data["request"]] = event
    print(outcomes[wanted]["summary"])
    return 0 if outcomes[wanted]["type"] == "backup.committed" else 1


sys.exit(asyncio.run(main(sys.argv[1])))
