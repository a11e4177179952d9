/**
 * Scripts that need only `fetch`: one stores values, and one processes everything that is unread and then ends.
 *
 * The consumer has a name. So a run after a crash gets the partitions at once, and continues after the last commit.
 */
import { randomUUID } from "node:crypto"
import { setTimeout as sleep } from "node:timers/promises"

const batchRecords = 1_000
const attemptsMax = 10
const retryMs = 500
const pollQuery = "value=json&timeout_ms=250"
/** Empty polls in a row after which the script stops waiting for partitions. */
const emptyPollsMax = 360

interface Poll {
  readonly messages: readonly { readonly valueJson: unknown }[]
  readonly state: "unassigned" | "reading" | "assigned_read" | "all_read"
  readonly position: string
}

const post = (url: string, body: object, headers: Record<string, string> = {}): Promise<Response> =>
  fetch(url, {
    method: "POST",
    headers: { "content-type": "application/json", ...headers },
    body: JSON.stringify(body),
  })

async function resultOf<T>(response: Response): Promise<T> {
  if (!response.ok) throw new Error(`status ${response.status}: ${await response.text()}`)
  return (await response.json()) as T
}

/** Stores the values as JSON, in batches. `api` is an address such as http://127.0.0.1:8082. */
export async function produce(api: string, topic: string, values: readonly unknown[]): Promise<void> {
  for (let start = 0; start < values.length; start += batchRecords) {
    const messages = values.slice(start, start + batchRecords).map((valueJson) => ({ valueJson }))
    // With this key a repeated request stores nothing twice.
    const headers = { "idempotency-key": randomUUID() }
    for (let attempt = 1; ; attempt++) {
      const sent = post(`${api}/topics/${topic}/messages/batch`, { messages }, headers)
      // The connection may fail, and an error page of a proxy is not JSON.
      if (attempt === attemptsMax || !(await sent.then(isWorthRepeating).catch(() => true))) {
        await resultOf(await sent)
        break
      }
      await sleep(retryMs)
    }
  }
}

async function isWorthRepeating(response: Response): Promise<boolean> {
  if (response.status < 429) return false
  const problem = (await response.clone().json()) as { stored?: "no" | "maybe" | "yes" }
  return problem.stored === "no"
}

/** Sends a request again after a failure of the connection, the proxy or the node. */
async function repeated<T>(send: () => Promise<Response>): Promise<T> {
  for (let attempt = 1; attempt < attemptsMax; attempt++) {
    const response = await send().catch(() => undefined)
    if (response !== undefined && response.status < 429) return resultOf(response)
    await sleep(retryMs)
  }
  return resultOf(await send())
}

/**
 * Passes all unread values to `handle`, and returns their number. After an error, run it again: values since the last
 * commit are then passed a second time.
 */
export async function consume(
  api: string,
  { topic, group, name }: { readonly topic: string; readonly group: string; readonly name: string },
  handle: (values: unknown[]) => void | Promise<void>,
): Promise<number> {
  const url = `${api}/consumers/${encodeURIComponent(group)}`
  let { consumer_id, position } = await repeated<{ consumer_id: string; position: string }>(() =>
    post(`${url}/subscribe`, { topics: [topic], name }),
  )
  let count = 0
  for (let emptyPolls = 0; emptyPolls < emptyPollsMax;) {
    // The position says what this script has received, so a lost response skips nothing.
    const polled = await repeated<Poll>(() => fetch(`${url}/poll?${pollQuery}&position=${position}`))
    const { messages, state } = polled
    position = polled.position
    // An empty poll alone does not mean that everything is read.
    if (state === "all_read") {
      await fetch(`${url}/${consumer_id}`, { method: "DELETE" })
      return count
    }
    emptyPolls = messages.length === 0 ? emptyPolls + 1 : 0
    if (messages.length === 0) continue
    await handle(messages.map(({ valueJson }) => valueJson))
    await repeated(() => post(`${url}/offsets`, { position }))
    count += messages.length
  }
  throw new Error(`${topic} is not read completely; check whether the group ${group} has other members`)
}
