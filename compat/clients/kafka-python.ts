/**
 * Tests kafka-python, a client in pure Python: producer, consumer with assigned partitions, and admin client.
 *
 * `pythonWith` also installs the Python packages of other checks.
 */
import { existsSync, mkdirSync } from "node:fs"
import { join } from "node:path"
import { exactPromises, type Check } from "../check.js"
import { expect, installer, onPath, run, runOk, Skip, tail, workDirectory } from "../work.js"

const requirement = "kafka-python==3.0.13"

const program = `
import json
import sys
from kafka import KafkaAdminClient, KafkaConsumer, KafkaProducer, TopicPartition
from kafka.admin import ConfigResource, ConfigResourceType, NewPartitions, NewTopic

bootstrap, topic, promises = sys.argv[1:]
admin = KafkaAdminClient(bootstrap_servers=bootstrap)
admin.create_topics([NewTopic(topic, num_partitions=2, replication_factor=min(3, len(admin.describe_cluster()["brokers"])))])
sent = []
for promise in json.loads(promises):
    codec = promise["codec"]
    kept = {"acks": "all" if promise["acks"] == -1 else promise["acks"], "enable_idempotence": promise["idempotent"]}
    producer = KafkaProducer(bootstrap_servers=bootstrap, compression_type=codec, **kept)
    futures = []
    for i in range(300):
        value = b"value-%d" % (len(sent))
        futures.append(producer.send(topic, value, b"key-%d" % i, [("codec", str(codec).encode())], partition=0))
        sent.append((value, str(codec).encode()))
    producer.flush()
    assert [f.get().offset for f in futures] == list(range(len(sent) - 300, len(sent))), "offsets of the acknowledgements"
    producer.close()
partition = TopicPartition(topic, 0)
consumer = KafkaConsumer(bootstrap_servers=bootstrap, consumer_timeout_ms=5000)
consumer.assign([partition])
consumer.seek_to_beginning(partition)
seen = []
for record in consumer:
    assert record.offset == len(seen), "offset %d after %d" % (record.offset, len(seen))
    seen.append((record.value, dict(record.headers)["codec"]))
    if len(seen) == len(sent):
        break
assert seen == sent, "records differ"
assert consumer.end_offsets([partition]) == {partition: len(sent)}
assert consumer.beginning_offsets([partition]) == {partition: 0}
assert consumer.offsets_for_times({partition: 1})[partition].offset == 0
admin.create_partitions({topic: NewPartitions(3)})
assert len(admin.describe_topics([topic])[0]["partitions"]) == 3
admin.alter_configs([ConfigResource(ConfigResourceType.TOPIC, topic, {"retention.ms": "55000"})])
assert "55000" in str(admin.describe_configs([ConfigResource(ConfigResourceType.TOPIC, topic)]))
admin.delete_topics([topic])
consumer.close(autocommit=False)
admin.close()
print("fine")
`

/** Returns the path of a Python interpreter that has the package installed. Errors: `Skip`. */
export const pythonWith = installer(async (module: string, ...wanted: string[]): Promise<string> => {
  if (!onPath("python3")) throw new Skip("python3 is missing")
  const home = join(workDirectory, "python")
  const python = join(home, "bin/python")
  if (!existsSync(python)) {
    mkdirSync(workDirectory, { recursive: true })
    const made = await run("python3", ["-m", "venv", home])
    if (made.code !== 0) throw new Skip(`no virtual environment: ${tail(made.stderr, 1)}`)
  }
  const pins = wanted.flatMap((each) => [...each.matchAll(/^([\w-]+).*==(.*)/g)])
  const sameVersions = pins.map(([, name, version]) => `assert version("${name}") == "${version}"`)
  const probe = [`import ${module}`, "from importlib.metadata import version", ...sameVersions].join("\n")
  if ((await run(python, ["-c", probe])).code !== 0) {
    const installed = await run(python, ["-m", "pip", "install", "--quiet", ...wanted], { timeoutMs: 180_000 })
    if (installed.code !== 0) throw new Skip(`pip could not install ${wanted.join(" ")}: ${tail(installed.stderr, 1)}`)
  }
  return python
})

export const kafkaPython: Check = {
  name: "kafka-python",
  about: requirement,
  async run(context) {
    const python = await pythonWith("kafka", requirement)
    const promises = exactPromises(context, [
      { acks: -1, codec: null, idempotent: true },
      { acks: 1, codec: "gzip", idempotent: false },
      { acks: -1, codec: "gzip", idempotent: false },
    ])
    const arguments_ = [context.bootstrap, context.topic("kafka-python"), JSON.stringify(promises)]
    const output = await runOk(python, ["-c", program, ...arguments_])
    expect(output.includes("fine"), output)
    return undefined
  },
}
