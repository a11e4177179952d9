/** `ottla transaction list`, `describe` and `abort`. */
import { partitionsText } from "../../../core/base/partitions-text.js"
import { confirm } from "../confirm.js"
import { UsageError } from "../../command/errors.js"
import type { OutputForm } from "../forms.js"
import type { Io } from "../../command/io.js"
import { exitCodeOfAll, printChanges, printListing } from "../output.js"
import { runSession, type SessionFlags } from "../../command/session.js"
import { durationText } from "../../command/text.js"
import { findAllHanging } from "./hanging.js"

export interface DescribeFlags extends SessionFlags {
  readonly output: OutputForm
}

export interface ListFlags extends DescribeFlags {
  readonly state?: "Empty" | "Ongoing" | "PrepareCommit" | "PrepareAbort" | "CompleteCommit" | "CompleteAbort"
  readonly hanging: boolean
}

export interface AbortFlags extends DescribeFlags {
  readonly yes: boolean
  readonly hanging: boolean
}

export const list = (io: Io, flags: ListFlags): Promise<number> =>
  runSession(io, flags, async ({ admin }) => {
    if (flags.hanging) {
      printListing(
        io,
        {
          rows: await findAllHanging(admin),
          columns: [
            { head: "TOPIC", of: ({ topic }) => topic },
            { head: "PARTITION", of: ({ partition }) => String(partition) },
            { head: "PRODUCER", of: ({ producerId }) => String(producerId) },
            { head: "FIRST OFFSET", of: ({ startOffset }) => String(startOffset) },
          ],
          nameOf: ({ topic, partition }) => `${topic}-${partition}`,
          none: "no transaction hangs",
        },
        flags.output,
      )
      return undefined
    }
    printListing(
      io,
      {
        rows: await admin.listTransactions({ states: flags.state === undefined ? [] : [flags.state] }),
        columns: [
          { head: "TRANSACTIONAL ID", of: ({ transactionalId }) => transactionalId },
          { head: "STATE", of: ({ state }) => state },
          { head: "PRODUCER", of: ({ producerId }) => String(producerId) },
          { head: "COORDINATOR", of: ({ coordinator }) => String(coordinator) },
        ],
        nameOf: ({ transactionalId }) => transactionalId,
        none:
          flags.state === undefined
            ? "there are no transactional ids"
            : `no transactional id is in the state ${flags.state}`,
      },
      flags.output,
    )
    return undefined
  })

export const describe = (io: Io, flags: DescribeFlags, ids: readonly string[]): Promise<number> =>
  runSession(io, flags, async ({ admin, env, say }) => {
    const described = await admin.describeTransactions(ids)
    for (const { error } of described) if (error !== undefined) say(error.message)
    const nowMs = env.clock.wallMs()
    printListing(
      io,
      {
        rows: described.flatMap((each) => (each.error === undefined ? [each] : [])),
        columns: [
          { head: "TRANSACTIONAL ID", of: ({ transactionalId }) => transactionalId },
          { head: "STATE", of: ({ state }) => state },
          { head: "PRODUCER", of: ({ producerId, producerEpoch }) => `${producerId}, epoch ${producerEpoch}` },
          {
            head: "OPEN FOR",
            of: ({ state, startedMs }) =>
              state === "Ongoing" && startedMs !== undefined ? durationText(Math.max(0, nowMs - startedMs)) : "-",
          },
          { head: "TIME LIMIT", of: ({ timeoutMs }) => durationText(timeoutMs) },
          { head: "PARTITIONS", of: ({ partitions }) => partitionsText(partitions) },
        ],
        nameOf: ({ transactionalId }) => transactionalId,
        none: "",
      },
      flags.output,
    )
    return exitCodeOfAll(described.map(({ error }) => error))
  })

export const abort = (io: Io, flags: AbortFlags, ids: readonly string[]): Promise<number> =>
  runSession(io, flags, async ({ admin, say }) => {
    if (flags.hanging === ids.length > 0) throw new UsageError("name transactional ids, or give --hanging")
    if (flags.hanging) {
      const hanging = await findAllHanging(admin)
      const places = hanging.map(({ topic, partition }) => `${topic}-${partition}`).join(", ")
      if (hanging.length === 0) say("no transaction hangs")
      else await confirm(io, `Abort the open transactions in ${places}?`, flags.yes)
      const results = await admin.abortHangingTransactions(hanging)
      const changes = results.map(({ topic, partition, error }) => ({
        name: `${topic}-${partition}`,
        done: `the transaction in ${topic}-${partition} was aborted`,
        data: {},
        error,
      }))
      return printChanges(io, changes, flags.output)
    }
    const described = await admin.describeTransactions(ids)
    const open = described.flatMap((each) => (each.error === undefined && isOpen(each) ? [each.transactionalId] : []))
    if (open.length > 0)
      await confirm(
        io,
        `Abort the transactions of ${open.join(", ")}? Their producers must be created again.`,
        flags.yes,
      )
    const aborted = new Map((await admin.fenceProducers(open)).map((each) => [each.transactionalId, each]))
    const changes = described.map(({ transactionalId: name, error }) => ({
      name,
      done: aborted.has(name) ? `the transaction of ${name} was aborted` : `${name} has no open transaction`,
      data: {},
      error: error ?? aborted.get(name)?.error,
    }))
    return printChanges(io, changes, flags.output)
  })

const isOpen = ({ state }: { readonly state: string }): boolean => state === "Ongoing"
