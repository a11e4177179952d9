/** Uses a cluster with new names for everything, and deletes what a user can delete. */
import { Client, type ClientError } from "../../src/client/index.js"
import { eventually } from "../../verify/harness/until.js"
import { expect } from "../work.js"

/** It outlives all producers and groups. */
export const lastingTopic = "lasting"

export function expectDone(results: readonly { readonly error?: ClientError | undefined }[]): void {
  for (const { error } of results) if (error !== undefined) throw error
}

async function call(url: string, body?: object): Promise<void> {
  const headers = { "content-type": "application/json" }
  const response = await fetch(url, body && { method: "POST", headers, body: JSON.stringify(body) })
  const text = await response.text()
  expect(response.ok, `${url}: ${response.status} ${text}`)
}

export async function consume(
  client: Client,
  groupId: string,
  groupProtocol: "classic" | "consumer",
  topics: string[],
): Promise<void> {
  const consumer = client.consumer({ group: groupId, groupProtocol, topics, from: "earliest" })
  await eventually(`${groupId} gets records`, async () => expect((await consumer.poll()).length > 0, "no records"))
  await consumer.commit()
  await consumer.close()
}

export async function work(client: Client, group: string, topics: string[]): Promise<void> {
  const queue = client.queue({ group, topics, from: "earliest" })
  const stop = new AbortController()
  await queue.run(() => stop.abort(), { signal: stop.signal, deadLetterTopic: "dead-letters" })
  await queue.close()
}

/** `url`: of the HTTP API of one node. */
export async function deletionRound(bootstrap: string, url: string, round: number): Promise<void> {
  const client = new Client({ bootstrap, clientId: `client-${round}`, allowAutoTopicCreation: false, logger: {} })
  try {
    const admin = client.admin()
    const topic = `topic-${round}`
    const topics = [topic, lastingTopic]
    const groups = [`classic-${round}`, `consumer-${round}`, `share-${round}`] as const
    const records = topics.map((name) => ({ topic: name, key: `${round}`, value: "value" }))
    expectDone(await admin.createTopics([{ name: topic, partitions: 2 }]))
    await client.producer().sendAll(records)
    await client.producer({ transactionalId: `writer-${round}` }).transaction((each) => each.sendAll(records))
    await call(`${url}/topics/${topic}/messages`, { valueText: "value" })
    await call(`${url}/topics/${topic}/partitions/0/records`)
    await Promise.all([
      consume(client, groups[0], "classic", topics),
      consume(client, groups[1], "consumer", topics),
      work(client, groups[2], topics),
    ])
    await call(`${url}/groups/${groups[0]}`)
    expectDone(await admin.deleteGroups(groups))
    expectDone(await admin.deleteTopics([topic]))
  } finally {
    await client.close()
  }
}
