/** Compares the open connections of a node with `max.connections`, the limits of listeners and the budget (KIP-402). */
import { unlimitedConnections } from "../../../core/config/budget-sizes.js"
import { listenerPrefix } from "../../../core/config/config-tables.js"
import type { ServerConfig } from "../../../core/config/server-config.js"
import type { ConfigView } from "../config-view.js"

export interface ConnectionUse {
  readonly open: number
  /** Infinity: no limit. */
  readonly max: number
  /** False: the limit follows the resources of the process. */
  readonly isSetting: boolean
}

const shareOf = ({ open, max }: ConnectionUse): number => (max === 0 ? Infinity : open / max)
const fullest = (uses: readonly ConnectionUse[]): ConnectionUse =>
  uses.reduce((most, each) => ((shareOf(each) - shareOf(most) || most.max - each.max) > 0 ? each : most))

export class ConnectionLimits {
  constructor(
    private readonly config: ServerConfig,
    private readonly configs: ConfigView,
    private readonly budget: number,
    private readonly openByListener: () => ReadonlyMap<string, number>,
  ) {}

  /** Whether it is the listener between brokers, and clients have another one. */
  isForBrokers(listenerName: string): boolean {
    const { interBrokerListenerName, advertised } = this.config.listeners
    return listenerName === interBrokerListenerName && advertised.length > 1
  }

  /** The limit that the listener is closest to. Controllers have their own count. */
  ofListener(listenerName: string): ConnectionUse {
    const { controllerListenerNames } = this.config.listeners
    const isForControllers = controllerListenerNames.includes(listenerName)
    const ofListener = this.openByListener().get(listenerName) ?? 0
    let ofRole = 0
    for (const [name, count] of this.openByListener())
      if (controllerListenerNames.includes(name) === isForControllers) ofRole += count
    const setting = (name: string, open: number): ConnectionUse => {
      // A stored limit must not stop the quorum, or prevent its own removal.
      const own = this.config.values.get(name)
      const max =
        isForControllers || Number(own) === unlimitedConnections
          ? Number(own ?? unlimitedConnections)
          : this.configs.brokerNumber(name)
      return { open, max: max === unlimitedConnections ? Infinity : max, isSetting: true }
    }
    return fullest([
      setting("max.connections", this.isForBrokers(listenerName) ? ofListener : ofRole),
      setting(`${listenerPrefix}${listenerName.toLowerCase()}.max.connections`, ofListener),
      { open: ofRole, max: this.budget, isSetting: false },
    ])
  }

  /** The limit that any listener is closest to. */
  ofNode(): ConnectionUse {
    const uses = this.config.listeners.listeners.map(({ name }) => this.ofListener(name))
    return uses.length === 0 ? { open: 0, max: this.budget, isSetting: false } : fullest(uses)
  }
}
