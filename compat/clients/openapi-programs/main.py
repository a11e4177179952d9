"""Uses the generated Python client. ../openapi-clients.ts has the expected output."""
import sys

import openapi_client as api

host, topic = sys.argv[1:]
client = api.ApiClient(api.Configuration(host=host))
produce, consume, group = api.ProduceApi(client), api.ConsumeApi(client), topic

message = api.Message(key="a", value="b25l", headers={"trace_id": "abc"}, partition=None, timestamp=1700000000000)
print("published", produce.publish(topic, message).timestamp)
# After from_dict, the client sends null for each field that is not set.
batch = api.PublishBatchBody.from_dict({"messages": [{"value": "dHdv"}, {"key": "a", "value": None}]})
print("batch", produce.publish_batch(topic, batch).offsets[1])
messages = [api.BatchMessage(value_json={"n": 1}), api.BatchMessage(value_text="x" * 1500000)]
try:
    produce.publish_batch(topic, api.PublishBatchBody(messages=messages))
except api.ApiException as error:
    for result in error.data.results:
        if result.error:
            print("failed", result.index, result.error.kafka_error.name)


def poll_to_end():
    last = -1
    while last < 3:
        for each in consume.poll(group, max_records=500).messages:
            print("polled", each.offset, each.key or "-", each.value or "-", each.headers[0].value if each.headers else "-")
            last = each.offset


consume.subscribe(group, api.SubscribeBody.from_dict({"topics": [topic]}))
poll_to_end()
offsets = api.CommitOffsetsBody.from_dict({"offsets": {topic: {"0": 4}}})
print("committed", consume.commit_offsets(group, commit_offsets_body=offsets).offsets[topic]["0"])
consume.seek(group, api.SeekBody.from_dict({"topic": topic, "partition": 0, "offset": 3}))
poll_to_end()
