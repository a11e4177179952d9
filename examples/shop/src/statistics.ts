/** Counts the orders of each minute, and keeps the counts for a day. */
import { topology, tumbling } from "ottla/streams"
import { orders } from "./topics.js"

export const statistics = topology()

export const ordersPerMinute = statistics
  .stream(orders)
  .groupBy(() => "all")
  .windowedBy(tumbling("1m", { grace: "5m" }))
  .count({ store: "orders-per-minute", retention: "1d" })
