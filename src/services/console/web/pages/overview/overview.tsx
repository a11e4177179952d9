/** The first page: the health, size and load of the cluster. */
import { refreshMs, useCall } from "../../kit/api.js"
import { Command, useOttla } from "../../kit/command.js"
import { bytesText, countText } from "../../kit/format.js"
import { Empty, Facts, Loaded, Page } from "../../kit/layout.js"
import { href } from "../../kit/router.js"
import { controllerOf, disksRefreshMs, diskUse, percentText } from "../brokers/parts.js"
import { Charts } from "../charts/charts.js"
import { LetterWarning } from "../queues/letter-warning.js"
import { ActivityLists } from "./activity.js"
import { Health } from "./health.js"

export function OverviewPage() {
  const cluster = useCall("cluster.describe", {}, refreshMs)
  const disks = useCall("cluster.disks", {}, disksRefreshMs).data
  const activity = useCall("load.activity", {}, refreshMs)
  const { bytes, percent } = diskUse(disks)
  return (
    <Page title="Overview">
      <Loaded result={cluster}>
        {(summary) => {
          const { brokers, topics, partitions, clusterId } = summary
          const running = brokers.filter(({ state }) => state === "running").length
          const controller = controllerOf(summary)
          return (
            <>
              {!cluster.error && <Health summary={summary} disks={disks ?? []} />}
              {!cluster.error && <LetterWarning />}
              <Facts
                facts={{
                  Brokers: <a href={href(["brokers"])}>{`${running} of ${brokers.length} running`}</a>,
                  Topics: <a href={href(["topics"])}>{countText(topics)}</a>,
                  Partitions: countText(partitions),
                  "Groups with offsets": <a href={href(["groups"])}>{countText(activity.data?.groupCount)}</a>,
                  "Size of all replicas": disks === null ? undefined : bytesText(bytes),
                  "Fullest disk": disks === null ? undefined : percentText(percent),
                  "Active controller": controller === null ? undefined : `Node ${controller}`,
                  "Cluster id": clusterId,
                }}
              />
              {topics === 0 && <FirstSteps />}
            </>
          )
        }}
      </Loaded>
      {cluster.data && !cluster.error && (
        <>
          <Charts of="cluster" name="" />
          <Loaded result={activity}>{(data) => <ActivityLists {...data} />}</Loaded>
        </>
      )}
    </Page>
  )
}

function FirstSteps() {
  const ottla = useOttla()
  return (
    <Empty title="There are no topics yet">
      <p>
        Create a topic on the page <a href={href(["topics"])}>Topics</a>. Or create one, write a record and read it with
        these commands:
      </p>
      <Command line={ottla(["topic", "create"], ["orders"])} />
      <Command line={`echo hello | ${ottla(["produce"], ["orders"])}`} />
      <Command line={ottla(["consume"], ["orders"], ["-o", "earliest", "--end"])} />
    </Empty>
  )
}
