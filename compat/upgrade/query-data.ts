/** Writes and checks what saved queries have since 8bed9e6: the histories of tables, and strict definitions. */
import { eventually } from "../../verify/harness/until.js"
import { expectEqual } from "../work.js"
import { type DataKind, type Stage, waitMsMax } from "./stage.js"

/** Creates the topics, and gives the statements to the query service. */
export async function saveQuery(old: Stage, topics: readonly string[], sql: string): Promise<void> {
  for (const topic of topics) await old.createTopic(topic)
  const patiently = { everyMs: 1_000, withinMs: waitMsMax }
  const events = await (await eventually("the query is created", () => old.post("/sql", { sql }), patiently)).text()
  expectEqual(events.match(/.*"error".*/), null, "the error of the statements")
}

const tableHistories: DataKind = async (old) => {
  const firstMs = Date.now() - 60_000
  const send = (stage: Stage, topic: string, seconds: number, value: object): Promise<unknown> =>
    stage.producer.send({ topic, key: "k", value: JSON.stringify(value), timestamp: firstMs + 1_000 * seconds })
  await saveQuery(
    old,
    ["rates", "payments", "rated"],
    `CREATE TABLE rates (id STRING PRIMARY KEY, rate INT) WITH (KAFKA_TOPIC = 'rates');
    CREATE STREAM payments (id STRING KEY, n INT) WITH (KAFKA_TOPIC = 'payments');
    CREATE STREAM rated WITH (KAFKA_TOPIC = 'rated') AS
      SELECT p.id, n, rate FROM payments p JOIN rates r ON p.id = r.id;`,
  )
  for (const rate of [10, 20, 30]) await send(old, "rates", rate, { rate })
  await send(old, "payments", 35, { n: 1 })
  await old.expectValues("rated", ['{"N":1,"RATE":30}'])
  return async (now) => {
    // These payments are late. Without the history, both would meet the present row.
    await send(now, "payments", 25, { n: 2 })
    await send(now, "payments", 15, { n: 3 })
    await now.expectValues("rated", ['{"N":1,"RATE":30}', '{"N":2,"RATE":20}', '{"N":3,"RATE":10}'])
  }
}

const strictDefinitions: DataKind = async (old) => {
  await saveQuery(
    old,
    ["amounts", "whole"],
    `SET 'ottla.on.error' = 'skip';
    CREATE STREAM amounts (amount STRING) WITH (KAFKA_TOPIC = 'amounts');
    CREATE STREAM whole WITH (KAFKA_TOPIC = 'whole') AS SELECT CAST(amount AS INT) AS n FROM amounts;`,
  )
  const send = (stage: Stage, amounts: readonly string[]): Promise<void> =>
    stage.send(
      "amounts",
      amounts.map((amount) => JSON.stringify({ amount })),
    )
  await send(old, ["1.5", "2"])
  await old.expectValues("whole", ['{"N":2}'])
  return async (now) => {
    // With the meaning of an earlier release, the query would write 3 and NULL, and skip nothing.
    await send(now, ["3.5", "four", "5"])
    await now.expectValues("whole", ['{"N":2}', '{"N":5}'])
  }
}

export const queryData: Readonly<Record<string, DataKind>> = {
  "histories of SQL tables": tableHistories,
  "strict SQL definitions": strictDefinitions,
}
