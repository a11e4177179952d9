/** Adapts the readers of the HTTP API and of the console. The workers are those of the guide. */
import { pause } from "../../../src/core/env/waiting.js"
import type { Json } from "../../../src/services/gateway/fixtures/gateway-world.js"
import type { RecordPage, Start } from "../../../src/services/console/shared/records.js"
import { HttpError, OwnGateway } from "./gateway.js"
import {
  bothStarts,
  eventsOf,
  group,
  idOf,
  type LiveReader,
  type Program,
  type Reader,
  type Running,
  topic,
  without,
} from "./reader.js"

const topics = [topic]
const retryMs = 1_000

type Call = (path: string, body?: object) => Promise<Json>

/** Returns one round of work. A worker begins again after each error. */
type Begin = (program: Program, call: Call) => Promise<() => Promise<void>>

async function startWorker(begin: Begin, program: Program): Promise<Running> {
  const [gateway, started] = [new OwnGateway(program), Promise.withResolvers<void>()]
  let isStopping = false
  const work = async (): Promise<void> => {
    while (!isStopping)
      try {
        const round = await begin(program, (path, body) => gateway.call(path, body))
        started.resolve()
        while (!isStopping) await round()
      } catch (error) {
        if (!(error instanceof HttpError) || error.status === 500) throw error
        program.env.log.log("warn", error.message)
        await pause(program.env.timers, retryMs)
      }
  }
  const working = work()
  program.watch(working)
  await started.promise
  return {
    async stop() {
      isStopping = true
      await working
      await gateway.close()
    },
  }
}

const worker = (begin: Begin, ...left: ("join" | "seek")[]): LiveReader => ({
  events: without(eventsOf.group, ...left),
  starts: bothStarts,
  hasGroup: true,
  start: (program) => startWorker(begin, program),
})

async function handleAll({ handle }: Program, messages: Json["messages"]): Promise<void> {
  for (const { valueText } of messages) await handle(idOf(valueText))
}

const path = `/consumers/${group}`

/** `named` returns the parameters by which the requests name their consumer. */
const committingOffsets =
  (hold: boolean, named: (subscribed: Json) => Record<string, string> = () => ({})): Begin =>
  async (program, call) => {
    const own = named(await call(`${path}/subscribe`, { topics, from: program.from, ...(!hold && { hold }) }))
    return async () => {
      const { messages } = await call(`${path}/poll?${new URLSearchParams({ value: "text", ...own })}`)
      await handleAll(program, messages)
      const offsets = Object.fromEntries(messages.map(({ partition, offset }) => [partition, Number(offset) + 1]))
      if (messages.length > 0) await call(`${path}/offsets`, { offsets: { [topic]: offsets }, ...own })
    }
  }

const committingPositions: Begin = async (program, call) => {
  let { position } = await call(`${path}/subscribe`, { topics, from: program.from })
  return async () => {
    const polled = await call(`${path}/poll?value=text&position=${position}`)
    await handleAll(program, polled.messages)
    position = polled.position
    await call(`${path}/offsets`, { position })
  }
}

const receivingJobs: Begin = async (program, call) => async () => {
  const { messages } = await call(`/queues/${group}/receive?value=text`, { topics })
  await handleAll(program, messages)
  for (const { receipt } of messages) await call(`/queues/${group}/acknowledge`, { receipt })
}

/** Does what an EventSource does. It has started at its first event with an id. */
async function startEventStream(program: Program): Promise<Running> {
  const [gateway, started, { stored }] = [new OwnGateway(program), Promise.withResolvers<void>(), program]
  let isStopping = false
  const connect = async (): Promise<void> => {
    const query = new URLSearchParams({ value: "text", from: program.from, last_event_id: stored.position ?? "" })
    let event: Record<string, string> = {}
    for await (const line of gateway.lines(`/topics/${topic}/stream?${query}`)) {
      const [, name, value] = /^(\w+): (.*)/.exec(line) ?? []
      if (name !== undefined) event[name] = value!
      if (line !== "") continue
      if (event.event === "record") program.take(idOf(JSON.parse(event.data!).valueText))
      stored.position = event.id ?? stored.position
      if (stored.position !== undefined) started.resolve()
      event = {}
    }
  }
  const read = async (): Promise<void> => {
    while (!isStopping) {
      await connect().catch((error: unknown) => {
        if (!(error instanceof HttpError) || error.status === 500) throw error
      })
      await pause(program.env.timers, retryMs)
    }
  }
  program.watch(read())
  await started.promise
  return {
    stop() {
      isStopping = true
      return gateway.close()
    },
  }
}

export const httpReaders: Readonly<Record<string, Reader>> = {
  "HTTP polls": worker(committingOffsets(true)),
  "HTTP polls without holds": worker(committingOffsets(false), "join"),
  "HTTP polls with an id": worker(committingOffsets(true, ({ consumer_id }) => ({ consumer_id: String(consumer_id) }))),
  "HTTP polls with a position": worker(committingPositions),
  "HTTP jobs": { ...worker(receivingJobs, "seek"), starts: ["earliest"] },
  "event stream": { events: eventsOf.withPosition, starts: bothStarts, isExact: true, start: startEventStream },
  console: {
    events: [...eventsOf.finite, "since", "before"],
    starts: ["earliest"],
    async open(program) {
      const { console } = new OwnGateway(program)
      return async ({ since, before }) => {
        const isAll = since === undefined && before === undefined
        const start: Start = isAll ? { from: "oldest" } : { from: "time", time: since ?? 0, until: before }
        const query = { topic, partition: null, isCommitted: true, contains: "", where: "", limit: 100, start }
        const pages: RecordPage[] = []
        while (pages.at(-1)?.cursor.length !== 0) {
          const cursor = pages.at(-1)?.cursor ?? null
          pages.push(await console.call("records.read", { ...query, cursor, keyFormat: "text", valueFormat: "text" }))
        }
        const ids = pages.flatMap(({ records }) => records.map(({ value }) => idOf(value!.text)))
        return { ids, held: pages[0]!.heldPartitions }
      }
    },
  },
}
