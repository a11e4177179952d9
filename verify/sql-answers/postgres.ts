/** Computes the right answers with PostgreSQL. Its views state what the rows of a table are, now and at a time. */
import { PGlite } from "@electric-sql/pglite"
import type { SourceRecord } from "./records.js"
import { type Answer, rowText } from "./rows.js"
import type { Scenario } from "./scenario.js"

/** Within a partition, `n` has the order of the offsets. */
const schema = `
  SET TIME ZONE 'UTC';
  CREATE TABLE records (
    n int, topic text, partition int, id text, time bigint, is_deletion boolean,
    customer text, product text, kind text, qty int, placed timestamptz,
    net numeric, tax numeric, net_text text, tax_text text);
  CREATE VIEW orders AS SELECT * FROM records WHERE topic = 'orders';
  CREATE VIEW payments AS SELECT * FROM records WHERE topic = 'payments';

  -- The records of tables. Each payment makes a version of the derived table.
  CREATE VIEW versions AS
    SELECT * FROM records WHERE topic NOT IN ('orders', 'payments')
    UNION ALL
    SELECT n, 'totals', 0, customer, time, FALSE, NULL, NULL, NULL,
      (COUNT(*) OVER (PARTITION BY customer ORDER BY n))::int, NULL, NULL, NULL, NULL, NULL
    FROM payments WHERE customer IS NOT NULL;

  -- The order of a topic: by offset within a partition, and by time between partitions.
  CREATE FUNCTION follows(later versions, earlier versions) RETURNS boolean LANGUAGE sql IMMUTABLE
    RETURN later.topic = earlier.topic AND later.id = earlier.id
      AND CASE WHEN later.partition = earlier.partition THEN later.n > earlier.n ELSE later.time > earlier.time END;

  CREATE VIEW present_rows AS
    SELECT * FROM versions v WHERE NOT is_deletion AND NOT EXISTS (SELECT FROM versions w WHERE follows(w, v));

  -- The last version that is not later than the moment. If all are later, the oldest one or none.
  CREATE FUNCTION row_at(name text, key text, moment bigint) RETURNS SETOF versions LANGUAGE sql STABLE AS $$
    WITH own AS (SELECT v FROM versions v WHERE topic = name AND id = key),
      known AS (SELECT v FROM own WHERE (v).time <= moment),
      met AS (
        SELECT v FROM known k WHERE NOT EXISTS (SELECT FROM known w WHERE follows(w.v, k.v))
        UNION ALL
        (SELECT v FROM own WHERE NOT EXISTS (SELECT FROM known) AND current_setting('ottla.before_first_row') = 'first'
          ORDER BY (v).time LIMIT 1))
    SELECT (v).* FROM met WHERE NOT (v).is_deletion
  $$`

export interface Answers {
  /** Of the saved and the push query, by the number of records that have been written. */
  readonly continuous: ReadonlyMap<number, Answer>
  readonly pull: Answer
}

const rowOf = ({ n, source, partition, key, timeMs, fields }: SourceRecord): object => ({
  ...{ n, topic: source.name, partition, id: key, time: timeMs, is_deletion: fields === null },
  ...{ ...fields, net_text: fields?.net, tax_text: fields?.tax },
})

/** PGlite needs seconds to start, so all seeds share it. */
export async function startPostgres(): Promise<PGlite> {
  const db = await PGlite.create()
  await db.exec(schema)
  return db
}

export async function answersOf(db: PGlite, scenario: Scenario): Promise<Answers> {
  const { query, records, steps, beforeFirstRow } = scenario
  await db.exec(`SET ottla.before_first_row = '${beforeFirstRow}'`)
  const answer = async (text: string, written: number): Promise<Answer> => {
    await db.exec("TRUNCATE records")
    const json = JSON.stringify(records.slice(0, written).map(rowOf))
    await db.query("INSERT INTO records SELECT * FROM json_populate_recordset(NULL::records, $1::text::json)", [json])
    const { rows } = await db.query<unknown[]>(text, [], { rowMode: "array" })
    const texts = (isDue: boolean): string[] =>
      rows.filter((row) => row.at(-1) === isDue).map((row) => rowText(query.columns, row))
    return { due: texts(true), allowed: texts(false) }
  }
  const continuous = new Map<number, Answer>()
  for (const step of steps)
    if (step.kind === "compare") continuous.set(step.written, await answer(query.postgres, step.written))
  return { continuous, pull: await answer(query.postgresForPull, records.length) }
}
