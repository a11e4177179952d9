/** Says what is wrong in the cluster, with links to the affected brokers and topics. */
import type { BrokerDisks, ClusterSummary, HealthProblem } from "../../../shared/cluster.js"
import { useCall } from "../../kit/api.js"
import { countText } from "../../kit/format.js"
import { Note } from "../../kit/layout.js"
import { href } from "../../kit/router.js"
import { BrokerLink, usedPercent } from "../brokers/parts.js"
import { diskFreeShareMin } from "../../../../../core/base/thresholds.js"

/** Each call reads the settings of all brokers and topics. */
const warningsRefreshMs = 30_000

function diskProblems({ id, directories }: BrokerDisks): HealthProblem[] {
  const problem = (isSevere: boolean, text: string) => [
    { isSevere, text, brokers: [id], topics: [], topicCount: 0, isOfQuorum: false },
  ]
  if (directories === null) return problem(false, `Broker ${id} does not respond to the console.`)
  if (directories.some(({ isOffline }) => isOffline))
    return problem(true, `A log directory of broker ${id} is offline.`)
  const percent = Math.max(...directories.map((each) => usedPercent(each) ?? 0))
  if (100 - percent >= 100 * diskFreeShareMin) return []
  return problem(false, `A disk of broker ${id} is ${percent} % full.`).map((each) => ({ ...each, isWarning: true }))
}

export function Health({
  summary,
  disks,
}: {
  readonly summary: ClusterSummary
  readonly disks: readonly BrokerDisks[]
}) {
  const warnings = useCall("cluster.warnings", {}, warningsRefreshMs).data
  const running = disks.filter(({ id }) => summary.brokers.some((each) => each.id === id && each.state === "running"))
  // A node that reports its own problems also names the remedy.
  const unnamed = running.filter(({ id }) => !summary.problems.some(({ brokers }) => brokers.includes(id)))
  const problems = [...summary.problems, ...unnamed.flatMap(diskProblems)]
  return (
    <section class="stack tight" aria-label="Health" aria-live="polite">
      {problems.every(({ isWarning }) => isWarning) && (
        <Note tone="good">
          <p>
            <strong>The cluster is healthy.</strong> All brokers are running, and all partitions that you may see have a
            leader and are in sync.
          </p>
        </Note>
      )}
      {problems.map((problem) => (
        <Problem key={problem.text} {...problem} />
      ))}
      {warnings?.map((text) => (
        <Note key={text} tone="warn">
          {text}
        </Note>
      ))}
      {warnings === null && (
        <p class="muted">Warnings about settings need DescribeConfigs on the cluster and its topics.</p>
      )}
      {summary.balancer !== null && <Note>{summary.balancer}</Note>}
      {summary.dataCheck !== null && <Note>{summary.dataCheck}</Note>}
    </section>
  )
}

function Problem({ isSevere, text, brokers, topics, topicCount, isOfQuorum }: HealthProblem) {
  return (
    <Note tone={isSevere ? "bad" : "warn"}>
      <div class="row">
        <strong>
          {text.split("`").map((part, index) => (index % 2 === 1 ? <code key={part}>{part}</code> : part))}
        </strong>
        {brokers.map((id) => (
          <BrokerLink key={id} id={id} />
        ))}
        {topics.map((topic) => (
          <a key={topic} href={href(["topics", topic], { tab: "partitions" })}>
            {topic}
          </a>
        ))}
        {topicCount > topics.length && <span>and {countText(topicCount - topics.length)} more</span>}
        {isOfQuorum && <a href={href(["brokers"])}>Show the quorum</a>}
      </div>
    </Note>
  )
}
