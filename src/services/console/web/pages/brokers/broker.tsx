/** The page of one broker. */
import type { Broker } from "../../../shared/cluster.js"
import { refreshMs, useCall } from "../../kit/api.js"
import { countText } from "../../kit/format.js"
import { Empty, Facts, Loaded, Note, Page, Tabs } from "../../kit/layout.js"
import { href } from "../../kit/router.js"
import { Charts } from "../charts/charts.js"
import { Settings } from "../settings/settings.js"
import { Clients, Directories, Replicas } from "./broker-tabs.js"
import { BrokerState, controllerOf, cordonSetting, disksRefreshMs, diskUse } from "./parts.js"

export function BrokerPage({ name }: { readonly name: string }) {
  const cluster = useCall("cluster.describe", {}, refreshMs)
  return (
    <Page kind="Broker" title={name}>
      <Loaded result={cluster}>
        {(summary) => {
          const broker = summary.brokers.find(({ id }) => String(id) === name)
          if (broker !== undefined) return <Details broker={broker} controller={controllerOf(summary)} />
          return (
            <Empty title="The cluster has no such broker">
              <a href={href(["brokers"])}>Show all brokers</a>
            </Empty>
          )
        }}
      </Loaded>
    </Page>
  )
}

function Details({ broker, controller }: { readonly broker: Broker; readonly controller: number | null }) {
  const { id, state, address, rack, leaders, replicas } = broker
  const { isCordoned } = diskUse(useCall("cluster.disks", { broker: id }, disksRefreshMs).data)
  return (
    <>
      <Facts
        facts={{
          State: <BrokerState state={state} />,
          Address: address ?? undefined,
          Rack: rack ?? undefined,
          Leaders: countText(leaders),
          Replicas: countText(replicas),
          "Active controller": controller === null ? undefined : controller === id ? "yes" : "no",
        }}
      />
      {state !== "running" && (
        <Note tone="bad">
          This broker does not serve clients. Start it, or read its log to find out why it cannot reach the controller.
        </Note>
      )}
      {isCordoned && (
        <Note tone="warn">
          This broker is cordoned, so it gets no new replicas. To end that, reset {cordonSetting} in its settings.
        </Note>
      )}
      <Tabs
        tabs={{
          Charts: () => <Charts of="broker" name={String(id)} />,
          Partitions: () => <Replicas broker={id} isCordoned={isCordoned} />,
          Directories: () => <Directories broker={id} />,
          Clients: () => <Clients broker={id} />,
          Settings: () => <Settings type="broker" name={String(id)} />,
        }}
      />
    </>
  )
}
