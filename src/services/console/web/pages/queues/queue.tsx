/** Shows a share group whose jobs the brokers count: its problems, its counts, a chart, and lists of its jobs. */
import { deadLettersTitle, storedRulesTitle } from "../../../../../client/admin/diagnosis/types.js"
import type { TopicJobs } from "../../../../../client/admin/topic-jobs.js"
import { rulesText } from "../../../../../core/config/queue-rules.js"
import type { Group } from "../../../shared/groups.js"
import { countText, durationText, plural } from "../../kit/format.js"
import { Facts, Note, Section, Tabs } from "../../kit/layout.js"
import { href, useLocation } from "../../kit/router.js"
import { type Column, Rows } from "../../kit/table.js"
import { Charts } from "../charts/charts.js"
import { Members } from "../groups/group-tabs.js"
import { JobList, JobOfKey, UserText } from "./jobs.js"
import { DeadLetters } from "./letters.js"
import { Schedules } from "./schedules.js"
import "./queue.css"

interface Props {
  readonly group: Group
  readonly jobs: readonly TopicJobs[]
}

const sumOf = (
  jobs: readonly TopicJobs[],
  name: "ready" | "delayed" | "retrying" | "running" | "dead" | "replaced" | "cancelled" | "cancellations",
): number => jobs.reduce((sum, each) => sum + (each[name] ?? 0), 0)

const hasMoreDead = (jobs: readonly TopicJobs[]): boolean => jobs.some((each) => each.hasMoreDead)

/** The counts say what the other findings say. */
function Problems({ group, jobs }: Props) {
  const { path } = useLocation()
  const problems = group.findings.filter(
    ({ title, tone }) => tone === "warn" || tone === "bad" || title === storedRulesTitle,
  )
  if (problems.length === 0) return null
  return (
    <section class="stack tight" aria-label="Problems of the queue">
      {problems.map(({ title, tone, text }, index) => (
        <Note key={index} tone={tone ?? undefined}>
          <p>
            <strong>{title}.</strong>{" "}
            {title === deadLettersTitle ? (
              <>
                Failed and not sent back: {hasMoreDead(jobs) && "at least "}
                {plural(sumOf(jobs, "dead"), "job")}.{" "}
                <a
                  href={href(path, { tab: "dead letters" })}
                  onClick={() => document.querySelector(".tabs")?.scrollIntoView()}
                >
                  Show the reasons
                </a>
              </>
            ) : (
              text
            )}
          </p>
        </Note>
      ))}
    </section>
  )
}

function Counts({ group, jobs }: Props) {
  const ages = jobs.flatMap(({ oldestReadyAgeMs }) => oldestReadyAgeMs ?? [])
  const rules = jobs[0]?.rules
  const isDeadKnown = jobs.every(({ dead }) => dead !== null)
  return (
    <Facts
      facts={{
        Ready: countText(sumOf(jobs, "ready")),
        Delayed: countText(sumOf(jobs, "delayed") - sumOf(jobs, "retrying")),
        Retrying: countText(sumOf(jobs, "retrying")),
        Running: countText(sumOf(jobs, "running")),
        Dead: isDeadKnown ? `${countText(sumOf(jobs, "dead"))}${hasMoreDead(jobs) ? "+" : ""}` : "–",
        ...(rules?.unique && {
          Replaced: countText(sumOf(jobs, "replaced")),
          Cancelled: countText(sumOf(jobs, "cancelled")),
          Cancellations: countText(sumOf(jobs, "cancellations")),
        }),
        ...(rules && { Rules: rulesText(rules) }),
        "Oldest ready": durationText(ages.length === 0 ? null : Math.max(...ages)),
        Workers: countText(group.members?.length),
        Topics: group.topics.map((topic, index) => (
          <span key={topic}>
            {index > 0 && ", "}
            <a href={href(["topics", topic])}>{topic}</a>
          </span>
        )),
      }}
    />
  )
}

/** As in `letter-topics.ts`, which a browser cannot load. */
const retryPrefixOf = (group: string): string => `${group.replace(/[^\w.-]/g, "_")}.redriven.`

interface Rank {
  readonly topic: string
  readonly name: string | number
  readonly ready: number
}

const topicColumn: Column<Rank> = { title: "Topic", value: ({ topic }) => topic }
const readyColumn: Column<Rank> = { title: "Ready", isNumber: true, value: ({ ready }) => ready }
const priorityColumn: Column<Rank> = { title: "Priority", value: ({ name }) => `${name}` }
const tenantColumn: Column<Rank> = {
  title: "Tenant",
  show: ({ name }) => (name === "" ? "(none)" : <UserText text={`${name}`} />),
}

/** Each topic has its own order. */
function Ranks({ jobs }: Pick<Props, "jobs">) {
  const priorities = jobs.flatMap(({ topic, priorities = [] }) =>
    priorities.map(({ priority: name, ready }) => ({ topic, name, ready })),
  )
  const tenants = jobs.flatMap(({ topic, tenants = [] }) =>
    tenants.map(({ tenant: name, ready }) => ({ topic, name, ready })),
  )
  if (priorities.length === 0) return null
  const first = priorities.some(({ topic }) => topic !== priorities[0]!.topic) ? [topicColumn] : []
  const table = (title: string, column: Column<Rank>, rows: readonly Rank[]) =>
    rows.length > 0 && (
      <Section title={title}>
        <Rows
          label={title}
          rows={rows}
          columns={[...first, column, readyColumn]}
          keyOf={({ topic, name }) => `${topic} ${name}`}
        />
      </Section>
    )
  return (
    <div class="job-ranks">
      {table("Ready jobs by priority", priorityColumn, priorities)}
      {table("Largest tenants", tenantColumn, tenants)}
    </div>
  )
}

export function Queue({ group, jobs }: Props) {
  // A job of a redrive is found under its first topic.
  const topics = jobs.map(({ topic }) => topic).filter((topic) => !topic.startsWith(retryPrefixOf(group.id)))
  return (
    <>
      <Problems group={group} jobs={jobs} />
      <Counts group={group} jobs={jobs} />
      <Ranks jobs={jobs} />
      <Schedules topics={group.topics} />
      <Charts of="queue" name={group.id} />
      <div class="stack job-lists">
        <Tabs
          tabs={{
            Ready: () => <JobList group={group.id} state="ready" />,
            Delayed: () => <JobList group={group.id} state="delayed" />,
            Retrying: () => <JobList group={group.id} state="retrying" />,
            "Dead letters": () => <DeadLetters group={group} />,
            ...(jobs[0]?.rules?.hasResults && { "Find a job": () => <JobOfKey group={group.id} topics={topics} /> }),
            Workers: () => <Members group={group} />,
          }}
        />
      </div>
    </>
  )
}
