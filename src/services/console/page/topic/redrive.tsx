import { useEffect, useRef, useState } from 'preact/hooks'
import {
  addCounts,
  addSent,
  NO_LETTERS,
  NONE_SENT,
  type RedrivePlan,
  type RedriveResult,
  type RedriveStep,
  type SentLetters,
} from '../../redrive-data.ts'
import { type Closing, Dialog } from '../dialog.tsx'
import { get, send } from '../loading.ts'
import { notify } from '../notices.tsx'
import { Table, Trouble } from '../parts.tsx'
import { changeQuery, pathOf } from '../place.ts'
import { count, formatCount, sumOf } from '../words.ts'
import { recordPlace } from './sending.tsx'
import { useShownTopic } from './shown-topic.ts'

interface RedriveProps extends Closing {
  readonly topic: string
  /** The query that selects the dead letters, as it selects the records of a page. */
  readonly query: URLSearchParams
}

type Done = SentLetters & { readonly step?: RedriveStep }

function goingOn(query: URLSearchParams, step: RedriveStep | undefined): URLSearchParams {
  return step === undefined
    ? query
    : changeQuery(query, { from: `after:${step.position}`, until: step.end })
}

export function Redrive({ topic, query, close }: RedriveProps) {
  const path = pathOf('topics', topic, 'redrive')
  const { plan, problem } = usePlan(path, query)
  const shown = useShownTopic()
  const [done, setDone] = useState<Done>()
  const hasLeft = useRef(false)
  useEffect(
    () => () => {
      hasLeft.current = true
    },
    [],
  )
  const total = sumOf(plan?.topics ?? [], ({ letters }) => letters)
  const submit = async () => {
    // Letters that arrive meanwhile are left out, or a record that fails again would loop forever.
    const chosen = changeQuery(query, { until: plan?.end ?? '' })
    let sum: Done = done ?? NONE_SENT
    setDone(sum)
    while (sum.step?.left !== 0 && !hasLeft.current) {
      const step = await send<RedriveResult>(shown(`${path}?${goingOn(chosen, sum.step)}`), {
        topics: plan?.topics,
      })
      sum = { ...addSent(sum, step), step }
      setDone(sum)
    }
    const isWhole = sum.sent === total
    if (!isWhole && !hasLeft.current) return
    const rest = sum.step?.left === 0 ? '' : ' The next redrive goes on from there.'
    notify(`Sent ${count(sum.sent)} of ${formatCount(total, 'record')} again.${rest}`)
    close()
  }
  const isReady = plan?.left === 0 && total > 0 && done?.step?.left !== 0
  return (
    <Dialog
      title="Redrive dead letters"
      action={
        isReady
          ? done === undefined
            ? `Redrive ${formatCount(total, 'record')}`
            : 'Go on'
          : undefined
      }
      isDestructive
      {...{ submit, close }}
    >
      <Trouble problem={problem} />
      {plan?.left !== 0 && problem === undefined && (
        <p role="status">
          Counting … {plan && `${count(total)} found, ${count(plan.left)} left to read`}
        </p>
      )}
      {plan?.left === 0 && done === undefined && <Confirmation topic={topic} plan={plan} />}
      {done !== undefined && <Outcome topic={topic} done={done} total={total} />}
    </Dialog>
  )
}

/** Counts the dead letters, one request at a time. The plan is complete when nothing is `left`. */
function usePlan(path: string, query: URLSearchParams) {
  const [state, setState] = useState<{ plan?: RedrivePlan; problem?: string | undefined }>({})
  const question = String(query)
  useEffect(() => {
    const left = new AbortController()
    let sum = NO_LETTERS
    const countFrom = async (step?: RedriveStep): Promise<void> => {
      const next = goingOn(new URLSearchParams(question), step)
      const { data, problem } = await get<RedrivePlan>(`${path}?${next}`, left.signal)
      if (left.signal.aborted) return
      if (data === undefined) return setState({ problem })
      sum = addCounts(sum, data)
      setState({ plan: { ...data, ...sum } })
      if (data.left > 0) void countFrom(data)
    }
    void countFrom()
    return () => left.abort()
  }, [path, question])
  return state
}

function Confirmation({ topic, plan }: { readonly topic: string; readonly plan: RedrivePlan }) {
  const skipped = plan.sentBefore > 0 && (
    <p>Sent back before, and not sent again: {formatCount(plan.sentBefore, 'letter')}.</p>
  )
  if (plan.topics.length === 0) {
    return skipped || <p>There are no dead letters among these records.</p>
  }
  return (
    <>
      <p class="warning">
        Each record goes to its original topic again, for <strong>all readers of that topic</strong>
        , not only for the group that gave it up.
      </p>
      {plan.subscriptions.length > 0 && (
        <p class="warning">
          There are <strong>letters of webhooks</strong> among them. To send those only to their
          URL, cancel and run:
          {plan.subscriptions.map((name) => (
            <>
              <br />
              <code>ottla subscription redrive {name}</code>
            </>
          ))}
        </p>
      )}
      <Table
        rows={plan.topics}
        keyOf={({ name }) => name}
        empty=""
        columns={[
          { head: 'Original topic', cell: ({ name }) => name },
          { head: 'Records', isNumber: true, cell: ({ letters }) => count(letters) },
        ]}
      />
      {skipped}
      <p class="dim">
        The letters stay in {topic}, but no redrive sends them again. If you stop this one, the next
        goes on from there.
      </p>
    </>
  )
}

interface OutcomeProps {
  readonly topic: string
  readonly done: Done
  readonly total: number
}

function Outcome({ topic, done: { sent, failed, step }, total }: OutcomeProps) {
  const others = step?.left === 0 ? total - sent - failed.length : 0
  return (
    <>
      <progress aria-label="Records sent" max={total} value={sent + failed.length} />
      <p role="status">
        Sent {count(sent)} of {formatCount(total, 'record')}
        {failed.length > 0 && `; ${count(failed.length)} failed`}.
        {others > 0 &&
          ` Another redrive has sent ${count(others)} meanwhile, or they were deleted.`}
      </p>
      {failed.length > 0 && (
        <Table
          rows={failed}
          keyOf={({ partition, offset }) => `${partition}:${offset}`}
          empty=""
          columns={[
            {
              head: 'Letter',
              cell: ({ partition, offset }) => (
                <a
                  href={recordPlace({ topic, partition, offset })}
                  target="_blank"
                  rel="noreferrer"
                >
                  offset {offset} of partition {partition}
                </a>
              ),
            },
            { head: 'Why', cell: ({ reason }) => reason },
          ]}
        />
      )}
    </>
  )
}
