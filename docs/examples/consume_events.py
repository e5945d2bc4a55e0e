import asyncio, os
from bullmq import Worker


async def handle(job, token):
    event = job.data
    print(job.name, event["data"]["cluster"], event["data"]["requesters"], flush=True)


async def main():
    Worker("search", handle, {"connection": os.environ["REDIS_URL"]})
    await asyncio.Event().wait()


asyncio.run(main())
