/** The parts that the overview and the pages of brokers share. */
import type { Broker, BrokerDisks, ClusterSummary, Directory } from "../../../shared/cluster.js"
import { Badge } from "../../kit/layout.js"
import { href } from "../../kit/router.js"

/** Sizes change slowly, and a broker needs time to add them up. */
export const disksRefreshMs = 15_000

export const cordonSetting = "cordoned.log.dirs"

export const BrokerLink = ({ id }: { readonly id: number }) => <a href={href(["brokers", id])}>Broker {id}</a>

export const BrokerState = ({ state }: Pick<Broker, "state">) => (
  <Badge tone={state === "running" ? "good" : "bad"}>{state}</Badge>
)

export const controllerOf = ({ quorum }: ClusterSummary): number | null =>
  typeof quorum === "string" ? null : quorum.leader

export const usedPercent = ({ totalBytes, freeBytes }: Directory): number | null =>
  totalBytes && freeBytes !== null ? Math.round(100 * (1 - freeBytes / totalBytes)) : null

export const percentText = (percent: number | null): string => (percent === null ? "–" : `${percent} %`)

/** The size of all replicas, and the use of the fullest disk. Disks are not added: directories can share one. */
export function diskUse(disks: readonly BrokerDisks[] | null | undefined) {
  const all = disks?.flatMap(({ directories }) => directories ?? []) ?? []
  const percents = all.map(usedPercent).filter((percent) => percent !== null)
  return {
    isCordoned: all.length > 0 && all.every((each) => each.isCordoned),
    bytes: all.length === 0 ? null : all.reduce((sum, { bytes }) => sum + bytes, 0),
    percent: percents.length === 0 ? null : Math.max(...percents),
  }
}
