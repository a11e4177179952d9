/** The page of one transactional id, with its open transaction. */
import type { Transaction } from "../../../shared/transactions.js"
import { Action, PreviewForm } from "../../kit/action.js"
import { refreshMs, useCall } from "../../kit/api.js"
import { useOttla } from "../../kit/command.js"
import { durationText } from "../../kit/format.js"
import { Badge, Empty, Facts, Loaded, Note, Page, Section, Time } from "../../kit/layout.js"
import { href } from "../../kit/router.js"
import { type Column, Table } from "../../kit/table.js"
import { placeColumns, placeKey, recordHref } from "../groups/group-tabs.js"

export const partitionColumns: readonly Column<Transaction["partitions"][number]>[] = [
  ...placeColumns,
  {
    title: "First offset",
    value: ({ startOffset }) => startOffset,
    show: ({ topic, partition, startOffset: offset }) =>
      offset === null ? "–" : <a href={recordHref({ topic, partition, offset })}>{offset}</a>,
    isNumber: true,
  },
]

export function State({ state }: { readonly state: string }) {
  return <Badge tone={state === "Ongoing" ? "warn" : state === "CompleteCommit" ? "good" : undefined}>{state}</Badge>
}

export function TransactionPage({ name }: { readonly name: string }) {
  const result = useCall("transactions.describe", { id: name }, refreshMs)
  const abort = (
    <Action id="abort" title="Abort" button="danger" isAllowed={result.data?.state === "Ongoing"}>
      <PreviewForm
        action="transactions.abort"
        input={{ id: name }}
        submit="Abort the transaction"
        command={useOttla()(["transaction", "abort"], [name])}
        confirm={name}
        show={({ state: { startedMs } }) =>
          startedMs !== null && (
            <p>
              The transaction began at <Time ms={startedMs} />.
            </p>
          )
        }
        done={() => `The transaction of ${name} was aborted.`}
      >
        <p>
          Readers of committed records will skip the records of this transaction. Its producer gets an error and must be
          created again.
        </p>
      </PreviewForm>
    </Action>
  )
  return (
    <Page kind="Transaction" title={name} actions={abort}>
      <Loaded result={result}>{(transaction) => <Details transaction={transaction} />}</Loaded>
    </Page>
  )
}

function Groups({ ids }: { readonly ids: readonly string[] }) {
  if (ids.length === 0) return <>an unknown group</>
  return (
    <span class="row">
      {ids.map((id) => (
        <a key={id} href={href(["groups", id])}>
          Group {id}
        </a>
      ))}
    </span>
  )
}

function Details({ transaction }: { readonly transaction: Transaction }) {
  const { state, openMs, startedMs, timeoutMs, producerId, producerEpoch, coordinator, groups, partitions } =
    transaction
  const empty = (
    <Empty title="No partition is in an open transaction">
      <p>Partitions appear here while the producer writes to them.</p>
    </Empty>
  )
  return (
    <>
      {state === "Ongoing" && openMs !== null && (
        <Note>
          Readers of committed records wait at the first offset of this transaction. If the producer does not end it,
          the coordinator aborts it {openMs < timeoutMs ? `in about ${durationText(timeoutMs - openMs)}` : "soon"}.
        </Note>
      )}
      <Facts
        facts={{
          State: <State state={state} />,
          "Open for": openMs === null ? undefined : durationText(openMs),
          Started: startedMs === null ? undefined : <Time ms={startedMs} />,
          "Time limit": durationText(timeoutMs),
          [groups !== null && groups.length > 1 ? "Offsets of one or more of" : "Offsets of"]:
            groups === null ? undefined : <Groups ids={groups} />,
          "Producer id": producerId,
          "Producer epoch": producerEpoch,
          Coordinator: <a href={href(["brokers", coordinator])}>Broker {coordinator}</a>,
        }}
      />
      <Section title="Partitions">
        <Table label="Partitions" rows={partitions} columns={partitionColumns} keyOf={placeKey} empty={empty} />
      </Section>
    </>
  )
}
