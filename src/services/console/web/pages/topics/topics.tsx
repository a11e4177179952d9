/** The list of topics. Names appear first; the columns that need all brokers follow. */
import { useMemo } from "preact/hooks"
import type { TopicRates } from "../../../shared/load.js"
import type { ListedTopic, TopicUsage } from "../../../shared/topics.js"
import { Action } from "../../kit/action.js"
import { refreshMs, useCall } from "../../kit/api.js"
import { Command, useOttla } from "../../kit/command.js"
import { Checkbox } from "../../kit/fields.js"
import { bytesText, countText, rateText } from "../../kit/format.js"
import { Empty, Failed, Loaded, Page } from "../../kit/layout.js"
import { href, useParam } from "../../kit/router.js"
import { type Column, Table } from "../../kit/table.js"
import { CreateTopic } from "./create-topic.js"
import { Gaps, Health, healthText, isOnlyCompacted, offsetsNote, retentionText } from "./parts.js"

interface Row extends ListedTopic {
  readonly usage: TopicUsage | undefined
  readonly rates: TopicRates | undefined
}

const numbers = (
  title: string,
  width: number,
  of: (row: Row) => number | null | undefined,
  text = countText,
): Column<Row> => ({ title, width, isNumber: true, value: (row) => of(row) ?? null, show: (row) => text(of(row)) })

const columns: readonly Column<Row>[] = [
  { title: "Name", value: ({ name }) => name, show: ({ name }) => <a href={href(["topics", name])}>{name}</a> },
  numbers("Partitions", 6.25, ({ partitions }) => partitions),
  numbers("Replicas", 5.5, ({ replicas }) => replicas),
  { title: "Health", width: 8.5, value: healthText, show: (row) => <Health topic={row} /> },
  numbers("Offsets", 7.5, ({ usage }) => usage?.records),
  numbers("Size", 5.25, ({ usage }) => usage?.bytes, bytesText),
  numbers("Records/s", 6.25, ({ rates }) => rates?.recordsInPerS, rateText),
  numbers("In/s", 5.25, ({ rates }) => rates?.bytesInPerS, bytesText),
  numbers("Out/s", 5.25, ({ rates }) => rates?.bytesOutPerS, bytesText),
  { title: "Cleanup", width: 6, value: ({ usage }) => usage?.cleanupPolicy ?? null },
  {
    ...numbers("Retention", 6.5, ({ usage }) => (isOnlyCompacted(usage) ? -1 : usage?.retentionMs)),
    show: ({ usage }) => retentionText(usage),
  },
]

export function TopicsPage() {
  const ottla = useOttla()
  const list = useCall("topics.list", {}, refreshMs)
  // The brokers answer in order, so these calls would delay the names.
  const usage = useCall("topics.usage", list.data && { name: null }, refreshMs)
  const rates = useCall("load.topicRates", list.data && {}, refreshMs)
  const [internal, setInternal] = useParam("internal")
  const rows = useMemo(() => {
    const usages = new Map(usage.data?.rows.map((each) => [each.name, each]))
    const loads = new Map(rates.data?.map((each) => [each.topic, each]))
    return (list.data?.topics ?? [])
      .filter(({ isInternal }) => !isInternal || internal !== "")
      .map((topic): Row => ({ ...topic, usage: usages.get(topic.name), rates: loads.get(topic.name) }))
  }, [list.data, usage.data, rates.data, internal])
  const create = (
    <Action id="create" title="Create topic" button="primary" isAllowed={list.data?.mayCreate === true}>
      <CreateTopic />
    </Action>
  )
  return (
    <Page title="Topics" actions={create}>
      <Loaded result={list}>
        {() => (
          <>
            {usage.error && !list.error && <Failed error={usage.error} />}
            <Table
              label="topics"
              rows={rows}
              columns={columns}
              keyOf={({ name }) => name}
              sort="Name"
              tools={
                <Checkbox
                  label="Internal topics"
                  value={internal !== ""}
                  onChange={(is) => setInternal(is ? "1" : "")}
                />
              }
              empty={
                <Empty title="There are no topics">
                  Create the first one:
                  <Command line={ottla(["topic", "create"], ["orders"], ["--partitions", 3])} />
                </Empty>
              }
            />
            <Gaps gaps={usage.data?.gaps} />
            {rows.length > 0 && <p class="muted">{offsetsNote}</p>}
          </>
        )}
      </Loaded>
    </Page>
  )
}
