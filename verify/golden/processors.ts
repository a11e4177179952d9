/** The processors that the cases name. */
import { keyValueStore, type Output, type Stream, string, windowStore } from "../../src/streams/index.js"
import type { StepDescription } from "./cases.js"

type Texts = Stream<string, string | null>
const codecs = { key: string, value: string }

export function processed(stream: Texts, step: StepDescription): unknown {
  const { processor, store: name = "", every = 0, within = 0, clock = "stream" } = step
  if (step.op === "processValues")
    return stream.processValues((context) => ({
      process: ({ value }) => ({ value: `${value}@${context.streamTime}` }),
    }))
  if (processor === "clock")
    return stream.process((context) => ({
      process: ({ key, value }) => ({ key, value: `${value}@${context.streamTime}` }),
    }))
  if (processor === "ticker")
    return stream.process((context) => ({
      process: (record): Output<string, string | null> => record,
      schedules: [{ every, clock, run: () => ({ key: "tick", value: `stream time ${context.streamTime}` }) }],
    }))
  if (processor === "distinct") {
    const seen = windowStore(name, { ...codecs, size: within, retention: 2 * within })
    return stream.process(
      (context) => ({
        process: (record) => {
          const { key, value, timestamp } = record
          const [known] = context.store(seen).fetch(key, { from: timestamp - within, to: timestamp + within })
          context.store(seen).put(key, String(value), timestamp)
          return known === undefined ? record : undefined
        },
      }),
      { stores: [seen] },
    )
  }
  const values = keyValueStore(name, codecs)
  if (processor === "previous")
    return stream.process(
      (context) => ({
        process: ({ key, value }) => {
          const before = context.store(values).get(key) ?? null
          context.store(values).put(key, value)
          return { key, value: `${before}>${value}` }
        },
      }),
      { stores: [values] },
    )
  if (processor !== "batch") throw new Error(`no such processor: ${processor}`)
  return stream.process(
    (context) => {
      const store = context.store(values)
      function* run() {
        for (const { key, value } of store.range()) {
          yield { key, value }
          store.delete(key)
        }
      }
      return { process: ({ key, value }) => store.put(key, value), schedules: [{ every, clock: "stream", run }] }
    },
    { stores: [values] },
  )
}
