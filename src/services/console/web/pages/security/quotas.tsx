/** The tab for quotas, with the clients that are throttled now. */
import { entityText } from "../../../../../core/protocol/quotas.js"
import type { Quota, ThrottledClient } from "../../../shared/security.js"
import { Action } from "../../kit/action.js"
import { refreshMs, useCall } from "../../kit/api.js"
import { Command, useOttla } from "../../kit/command.js"
import { durationText } from "../../kit/format.js"
import { Empty, Section } from "../../kit/layout.js"
import { type Column, Table } from "../../kit/table.js"
import { Listed } from "./listed.js"
import { DeleteQuota, limitText, SetQuota } from "./quota-forms.js"
import { RowAction, RowButton } from "./row-action.js"

const keyOf = ({ entity, quota }: Quota): string => JSON.stringify([entity, quota])

const columns: readonly Column<Quota>[] = [
  { title: "Set for", value: ({ entity }) => entityText(entity) },
  { title: "Quota", value: ({ quota }) => quota, width: 14 },
  { title: "Limit", value: ({ limit }) => limit, show: ({ quota, limit }) => limitText(quota, limit), isNumber: true },
]
const withButtons: typeof columns = [
  ...columns,
  {
    title: "Actions",
    show(row) {
      const own = { rowKey: keyOf(row), label: `${row.quota} of ${entityText(row.entity)}` }
      return (
        <>
          <RowButton {...own} action="change-quota" text="Change" />
          <RowButton {...own} action="delete-quota" text="Delete" />
        </>
      )
    },
    width: 11.5,
  },
]

export function Quotas() {
  const result = useCall("security.quotas", {}, refreshMs)
  const empty = (
    <Empty title="There are no quotas">
      <p>A quota keeps one client from using all capacity of the brokers. To limit what each user writes:</p>
      <Command line={useOttla()(["quota", "set"], ["producer_byte_rate=10MB"], ["--default-user"])} />
    </Empty>
  )
  return (
    <Listed result={result} what="quotas" needs="describe-configs">
      {({ rows, mayChange }) => (
        <>
          <Table
            label="Quotas"
            rows={rows}
            columns={mayChange ? withButtons : columns}
            keyOf={keyOf}
            empty={empty}
            tools={
              <Action id="set-quota" title="Set quota" button="primary" isAllowed={mayChange}>
                <SetQuota />
              </Action>
            }
          />
          <RowAction id="change-quota" title="Change quota" isAllowed={mayChange} rows={rows} keyOf={keyOf}>
            {(row) => <SetQuota present={row} />}
          </RowAction>
          <RowAction id="delete-quota" title="Delete quota" isAllowed={mayChange} rows={rows} keyOf={keyOf}>
            {(row) => <DeleteQuota present={row} />}
          </RowAction>
          {rows.length > 0 && <Throttled />}
        </>
      )}
    </Listed>
  )
}

const throttledColumns: readonly Column<ThrottledClient>[] = [
  { title: "Client", value: ({ client }) => entityText(client) },
  { title: "Broker", value: ({ broker }) => broker, isNumber: true, width: 6 },
  ...columns,
  {
    title: "Rate",
    value: ({ rate }) => rate,
    // Only the active controller knows the rate of mutations.
    show: ({ quota, rate }) => (rate === 0 ? "–" : limitText(quota, rate)),
    isNumber: true,
  },
  {
    title: "Last wait",
    value: (row) => row.lastThrottleMs,
    show: (row) => durationText(row.lastThrottleMs),
    isNumber: true,
  },
]

function Throttled() {
  const result = useCall("security.throttled", {}, refreshMs)
  return (
    <Section title="Throttled now">
      <Listed result={result} what="throttled clients" needs="describe-configs">
        {({ rows }) => (
          <Table
            id="throttled"
            label="Throttled clients"
            rows={rows}
            columns={throttledColumns}
            keyOf={(row) => JSON.stringify([row.broker, row.client, keyOf(row)])}
            empty={<Empty title="No client had to wait in the last ten seconds" />}
          />
        )}
      </Listed>
    </Section>
  )
}
