/** Adapts `ottla consume` and `ottla cat`. They run after the parsing of their flags, with a simulated client. */
import { EventEmitter } from "node:events"
import { pause } from "../../../src/core/env/waiting.js"
import { type ConsumeFlags, printTopic } from "../../../src/programs/cli/records/consume.js"
import type { Io } from "../../../src/programs/command/io.js"
import { commandTimeoutMs, type Session } from "../../../src/programs/command/session.js"
import { clientOf, loggerOf } from "./client-readers.js"
import { bothStarts, eventsOf, group, idOf, type Program, type Reader, type Running, topic } from "./reader.js"

/** The command does not say when it has started. */
const startMs = 70_000

/** `ended` rejects if the exit code is not 0. */
function run(
  program: Program,
  flags: Partial<ConsumeFlags>,
  take: (id: number) => void,
): { readonly ended: Promise<void>; interrupt(): void } {
  const write = (text: Buffer): boolean => {
    for (const line of text.toString().match(/.+/g) ?? []) take(idOf(line))
    return true
  }
  const signals = Object.assign(new EventEmitter(), { stdout: { write, once() {} } })
  const [client, io] = [clientOf(program), signals as unknown as Io]
  const admin = client.impatientAdmin({ timeout: commandTimeoutMs })
  const session = { client, admin, env: program.env, io, say: loggerOf(program).warn } as unknown as Session
  const all = { format: "%v\\n", end: false, follow: false, ...flags } as ConsumeFlags
  const ended = printTopic(io, session, all, topic).then((code) => {
    if (code !== 0) throw new Error(`exit code ${code}`)
  })
  return { ended: ended.finally(() => client.close()), interrupt: () => void signals.emit("SIGINT") }
}

async function start(program: Program, flags: Partial<ConsumeFlags>): Promise<Running> {
  const { ended, interrupt } = run(program, { offset: program.from, ...flags }, program.take)
  program.watch(ended)
  await pause(program.env.timers, flags.group === undefined ? 1_000 : startMs)
  return {
    stop() {
      interrupt()
      return ended
    },
  }
}

export const commandReaders: Readonly<Record<string, Reader>> = {
  "ottla consume": { events: eventsOf.oneProcess, starts: bothStarts, start: (program) => start(program, {}) },
  "ottla consume with a group": {
    events: eventsOf.group,
    starts: bothStarts,
    hasGroup: true,
    start: (program) => start(program, { group }),
  },
  "ottla cat": {
    events: [...eventsOf.finite, "since"],
    starts: ["earliest"],
    open:
      async (program) =>
      async ({ since }) => {
        const ids: number[] = []
        await run(program, { end: true, offset: since === undefined ? "earliest" : `@${since}` }, (id) => ids.push(id))
          .ended
        return { ids }
      },
  },
}
