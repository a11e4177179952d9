/** Reports a card that has paid in more than two countries within ten minutes. Payments may arrive a minute late. */
import { json, string, topic, topology, tumbling } from "ottla/streams"

export interface Payment {
  readonly country: string
  /** When the card was used, in milliseconds since 1970. */
  readonly at: number
}

export const payments = topic("payments", { key: string, value: json<Payment>() })
export const alerts = topic("fraud-alerts", { key: string, value: json<{ from: number; countries: string[] }>() })

export const fraudWindow = topology()
fraudWindow
  .stream(payments, { timestamp: ({ value, timestamp }) => value?.at ?? timestamp })
  .dropNullValues()
  .groupByKey()
  .windowedBy(tumbling("10m", { grace: "1m", emit: "final" }))
  .aggregate(
    () => new Set<string>(),
    (countries, payment) => countries.add(payment.country),
    { store: "countries" },
  )
  .toStream()
  .filter((countries) => countries.size > 2)
  .map((countries, window) => ({ key: window.key, value: { from: window.start, countries: [...countries] } }))
  .to(alerts)
