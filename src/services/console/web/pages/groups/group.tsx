/** The page of one group: why it is behind, and its partitions, members and rebalances. A queue has its own. */
import { deadLettersTitle } from "../../../../../client/admin/diagnosis/types.js"
import type { Finding, Group } from "../../../shared/groups.js"
import { refreshMs, useCall } from "../../kit/api.js"
import { countText, durationText } from "../../kit/format.js"
import { Facts, Loaded, Note, Page, Tabs } from "../../kit/layout.js"
import { href, hrefWith } from "../../kit/router.js"
import { GroupCharts } from "../charts/group-charts.js"
import { DeadLetters } from "../queues/letters.js"
import { Queue } from "../queues/queue.js"
import { GroupActions } from "./group-actions.js"
import { Members, Partitions, Rebalances, recordHref, Tasks } from "./group-tabs.js"

export function GroupPage({ name }: { readonly name: string }) {
  const result = useCall("groups.describe", { group: name }, refreshMs)
  return (
    <Page
      kind={result.data?.type === "share" ? "Queue" : "Group"}
      title={name}
      actions={result.data && <GroupActions group={result.data} />}
    >
      <Loaded result={result}>
        {(group) =>
          group.jobs !== null ? (
            <Queue group={group} jobs={group.jobs} />
          ) : (
            <>
              <section class="stack tight" aria-label="Reasons for the lag">
                {group.findings.map((finding, index) => (
                  <Reason key={index} finding={finding} />
                ))}
              </section>
              <Summary group={group} />
              <Tabs
                tabs={{
                  Partitions: () => <Partitions group={group} />,
                  Members: () => <Members group={group} />,
                  ...(group.tasks !== null && { Tasks: () => <Tasks group={group} /> }),
                  ...(group.tasks === null && { "Dead letters": () => <DeadLetters group={group} /> }),
                  Rebalances: () => <Rebalances group={group} />,
                  ...(group.type !== "share" && { Charts: () => <GroupCharts group={name} /> }),
                }}
              />
            </>
          )
        }
      </Loaded>
    </Page>
  )
}

function Reason({ finding: { title, tone, text, records = [], transactionalIds } }: { readonly finding: Finding }) {
  return (
    <Note tone={tone ?? undefined}>
      <p>
        <strong>{title}.</strong> {text}
      </p>
      <div class="row">
        {title === deadLettersTitle && <a href={hrefWith({ tab: "dead letters" })}>Show the reasons</a>}
        {records.map((record) => (
          <a key={recordHref(record)} href={recordHref(record)}>
            Record {record.offset} of {record.topic}-{record.partition}
          </a>
        ))}
        {transactionalIds?.map((id) => (
          <a key={id} href={href(["transactions", id])}>
            Transaction {id}
          </a>
        ))}
        {transactionalIds?.length === 0 && (
          <a href={href(["transactions"], { tab: "hanging" })}>Hanging transactions</a>
        )}
      </div>
    </Note>
  )
}

function Summary({ group }: { readonly group: Group }) {
  const { state, lag, members, type, assignor, coordinator, partitions } = group
  const oldestMs = partitions.reduce((oldest, { lagMs }) => Math.max(oldest, lagMs ?? 0), 0)
  const isPartial = lag !== null && partitions.some((each) => each.lag === null)
  const isComplete = partitions.every(({ lagMs }) => lagMs !== null)
  return (
    <Facts
      facts={{
        State: state,
        "Lag in offsets": `${isPartial ? "at least " : ""}${countText(lag)}`,
        "Lag in time":
          lag === null || (!isComplete && oldestMs === 0)
            ? "–"
            : `${isComplete ? "" : "at least "}${durationText(oldestMs)}`,
        Members: countText(members?.length),
        Type: type,
        Assignor: (type !== "share" && assignor) || undefined,
        Coordinator: <a href={href(["brokers", coordinator])}>Broker {coordinator}</a>,
      }}
    />
  )
}
