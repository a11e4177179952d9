/** The tab that finds and aborts transactions that no coordinator will end. */
import type { HangingTransaction } from "../../../shared/transactions.js"
import { ActionForm } from "../../kit/action.js"
import { call, useCall } from "../../kit/api.js"
import { plural } from "../../kit/format.js"
import { Empty, Loaded, Note, Time } from "../../kit/layout.js"
import { type Column, Table } from "../../kit/table.js"
import { placeKey } from "../groups/group-tabs.js"
import { option, useKafkaTool } from "../groups/kafka-tool.js"
import { RowAction, RowButton } from "../security/row-action.js"
import { partitionColumns } from "./transaction.js"

const keyOf = (row: HangingTransaction): string => `${placeKey(row)} at ${row.startOffset}`

const columns: readonly Column<HangingTransaction>[] = [
  ...partitionColumns,
  { title: "Producer id", value: ({ producerId }) => producerId, isNumber: true },
  {
    title: "Last record",
    value: ({ lastWriteMs }) => lastWriteMs,
    show: (row) => <Time ms={row.lastWriteMs} />,
    width: 14,
  },
]
const withButton: typeof columns = [
  ...columns,
  {
    title: "Action",
    show: (row) => <RowButton action="abort" rowKey={keyOf(row)} text="Abort" label={keyOf(row)} />,
    width: 6,
  },
]

export function Hanging() {
  const result = useCall("transactions.findHanging", {})
  return (
    <>
      <p>
        A transaction hangs if it is open in a partition, and no coordinator will end it. Readers of committed records
        wait there until you abort it.
      </p>
      <Loaded result={result}>
        {({ hanging, searchedPartitions, skippedPartitions, mayAbort }) => (
          <>
            {skippedPartitions > 0 && (
              <Note tone="warn">
                The search has skipped {plural(skippedPartitions, "partition")} without a leader or without your right
                to read.
              </Note>
            )}
            <Table
              label="Hanging transactions"
              rows={hanging}
              columns={mayAbort ? withButton : columns}
              keyOf={keyOf}
              tools={
                <button type="button" onClick={result.reload}>
                  Search again
                </button>
              }
              empty={<Empty title={`No hanging transaction was found in ${plural(searchedPartitions, "partition")}`} />}
            />
            <RowAction id="abort" title="Abort a hanging transaction" isAllowed={mayAbort} rows={hanging} keyOf={keyOf}>
              {(row) => <Abort row={row} />}
            </RowAction>
          </>
        )}
      </Loaded>
    </>
  )
}

function Abort({ row }: { readonly row: HangingTransaction }) {
  const { topic, partition, startOffset, producerId } = row
  const place = [option("topic", topic), option("partition", partition), option("start-offset", startOffset)]
  return (
    <ActionForm
      submit="Abort the transaction"
      command={useKafkaTool("transactions")(["abort", place])}
      confirm={placeKey(row)}
      run={async () => {
        await call("transactions.abortHanging", { topic, partition, startOffset })
        return `The transaction in ${placeKey(row)} was aborted.`
      }}
    >
      <p>
        Readers of committed records will skip the records of producer {producerId} from offset {startOffset} of{" "}
        {placeKey(row)}.
      </p>
    </ActionForm>
  )
}
