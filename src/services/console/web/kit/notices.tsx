/** Shows for some seconds what an action has done. Screen readers announce it. */
import { useEffect, useState } from "preact/hooks"

interface Notice {
  readonly text: string
  readonly tone: "good" | "warn" | "bad"
}

const shownMs = 6000
let show: (notice: Notice) => void = () => {}

export const announce = (text: string, tone: Notice["tone"] = "good"): void => show({ text, tone })

export function Notices() {
  const [notice, setNotice] = useState<Notice>()
  show = setNotice
  useEffect(() => {
    const timer = notice && setTimeout(() => setNotice(undefined), shownMs)
    return () => clearTimeout(timer)
  }, [notice])
  return (
    <div class="notices" role="status">
      {notice && <p class={`note ${notice.tone}`}>{notice.text}</p>}
    </div>
  )
}
