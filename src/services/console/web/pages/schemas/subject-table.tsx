/**
 * The table of subjects. A registry needs two requests for the facts of each subject, so only those of the rows in the
 * document are loaded. A long table can therefore be sorted and filtered only by name.
 */
import type { ComponentChildren } from "preact"
import { useEffect, useMemo, useState } from "preact/hooks"
import { type SubjectSummary, summariesMax } from "../../../shared/schemas.js"
import { useCall } from "../../kit/api.js"
import { Failed } from "../../kit/layout.js"
import { href } from "../../kit/router.js"
import { type Column, Table } from "../../kit/table.js"
import { typeNames } from "./schema-view.js"

/** The facts are requested when the rows have not changed for this time. */
const restMs = 60

/** Returns the subjects of the rows in the document, and the function with which a row reports itself. */
function useShownSubjects(): [readonly string[], (subject: string) => () => void] {
  const [subjects, setSubjects] = useState<readonly string[]>([])
  const report = useMemo(() => {
    const shown = new Set<string>()
    let timer: number | undefined
    return (subject: string) => {
      shown.add(subject)
      clearTimeout(timer)
      timer = setTimeout(() => setSubjects([...shown].slice(0, summariesMax)), restMs)
      return () => void shown.delete(subject)
    }
  }, [])
  return [subjects, report]
}

function SubjectLink({ subject, report }: { readonly subject: string; report(subject: string): () => void }) {
  useEffect(() => report(subject), [subject, report])
  return <a href={href(["schemas", subject])}>{subject}</a>
}

interface Props {
  readonly subjects: readonly string[]
  readonly tools: ComponentChildren
  readonly empty: ComponentChildren
}

export function SubjectTable({ subjects, tools, empty }: Props) {
  const [shown, report] = useShownSubjects()
  const isShort = subjects.length <= summariesMax
  const wanted = isShort ? subjects : shown
  const { data, error } = useCall("schemas.summaries", wanted.length > 0 ? { subjects: wanted } : undefined)
  const known = useMemo(() => new Map<string, SubjectSummary>(), [])
  for (const summary of data ?? []) known.set(summary.subject, summary)
  const complete = isShort ? data : undefined
  const columns = useMemo((): Column<string>[] => {
    const fact = (title: string, width: number, of: (summary: SubjectSummary) => string | number | null) => {
      const value = (subject: string) => (known.has(subject) ? of(known.get(subject)!) : null)
      return { title, width, show: (subject: string) => value(subject) ?? "–", ...(complete && { value }) }
    }
    return [
      { title: "Subject", value: String, show: (subject) => <SubjectLink subject={subject} report={report} /> },
      fact("Type", 9, ({ type }) => type && typeNames[type]),
      { ...fact("Latest version", 9, (each) => each.version), isNumber: true },
      { ...fact("Id", 7, ({ id }) => id), isNumber: true },
      fact("Compatibility", 14, ({ compatibility }) => compatibility),
    ]
  }, [known, report, complete])
  return (
    <>
      {error && <Failed error={error} />}
      <Table
        label="subjects"
        rows={subjects}
        columns={columns}
        keyOf={String}
        sort="Subject"
        tools={tools}
        empty={empty}
      />
    </>
  )
}
