// Uses the generated TypeScript client. `../openapi-clients.ts` has the expected output, and checks the types.
import { BatchProblemFromJSON, Configuration, ConsumeApi, ProduceApi } from "./index.js"

/** @type {(basePath: string, topic: string) => Promise<void>} */
export const main = async (basePath, topic) => {
  const configuration = new Configuration({ basePath })
  const [produce, consume, group] = [new ProduceApi(configuration), new ConsumeApi(configuration), topic]

  const message = { key: "a", value: "b25l", headers: { trace_id: "abc" }, partition: null, timestamp: 1700000000000 }
  console.log("published", (await produce.publish({ topic, message })).timestamp)
  const messages = [{ value: "dHdv" }, { key: "a", value: null }]
  console.log("batch", (await produce.publishBatch({ topic, publishBatchBody: { messages } })).offsets?.[1])
  const publishBatchBody = { messages: [{ valueJson: { n: 1 } }, { valueText: "x".repeat(1500000) }] }
  const problem = await produce.publishBatch({ topic, publishBatchBody }).catch(({ response }) => response.json())
  for (const { index, error } of BatchProblemFromJSON(problem).results ?? [])
    if (error) console.log("failed", index, error.kafkaError.name)

  await consume.subscribe({ group, subscribeBody: { topics: [topic] } })
  const pollToEnd = async () => {
    for (let last = -1; last < 3;)
      for (const { offset, key, value, headers } of (await consume.poll({ group, maxRecords: 500 })).messages) {
        console.log("polled", offset, key ?? "-", value ?? "-", headers[0]?.value ?? "-")
        last = offset
      }
  }
  await pollToEnd()
  const { offsets } = await consume.commitOffsets({ group, commitOffsetsBody: { offsets: { [topic]: { 0: 4 } } } })
  console.log("committed", offsets[topic][0])
  await consume.seek({ group, seekBody: { topic, partition: 0, offset: 3 } })
  await pollToEnd()
}
