// The detail panel of the chosen backend in the Pools view: its health, its traffic, and buttons to probe, drain,
// disable, enable or remove it, and to change its weight. The consequences of a change are shown before it is confirmed.
import { useState } from 'preact/hooks';
import type { BackendDocument, PoolDocument } from '../../../core/config/schema/schema.ts';
import type { DryRun } from '../../../core/control-plane/api/config.ts';
import type { BackendHealth } from '../../../core/control-plane/api/status.ts';
import { api } from '../../api/call.ts';
import { stats } from '../../api/feeds.ts';
import { useFeed, useNow, useRights } from '../../api/hooks.ts';
import { type BackendRow, isProblem } from '../../parts/backend-rows.ts';
import { State } from '../../parts/backend-state.tsx';
import { ConfirmButton } from '../../parts/confirm-button.tsx';
import { Failure, Section } from '../../parts/section.tsx';
import { type Action, useAction } from '../../parts/use-action.ts';
import { Plot } from '../../plots/plot.tsx';
import { backendSeries, scaleOf } from '../../plots/series.ts';
import { compact, duration, formatDecimal, NARROW_SPACE } from '../../words/numbers.ts';
import { clock, formatTimeSpan } from '../../words/times.ts';
import { ReplacementNote } from '../configuration/replacement-note.tsx';
import { Warnings } from '../configuration/warnings.tsx';
import {
  ACTIONS,
  type ActionName,
  actionsFor,
  type Consequence,
  consequenceOf,
  type Situation,
} from './consequences.ts';
import { withDefaults } from './key-shares.ts';
import { ChangeWeight, RemoveBackend } from './pool-forms.tsx';
import type { Target } from './use-pool-change.ts';

export interface BackendPanelProps {
  readonly target: Target;
  readonly pool: PoolDocument;
  readonly row: BackendRow;
  /** By the user, and not by default. */
  readonly isChosen: boolean;
  readonly backend: BackendDocument;
  readonly health: BackendHealth;
  readonly isProbed: boolean;
  readonly preview: ActionName | null;
  readonly onPreview: (action: ActionName | null) => void;
  readonly situationAfter: (action: ActionName) => Situation;
}

export function BackendPanel(props: BackendPanelProps) {
  const { row, backend, health, isProbed } = props;
  const { mayChange } = useRights();
  return (
    <Section
      title={backend.id}
      opened={props.isChosen ? backend.id : undefined}
      note={<span class="code">{backend.url}</span>}
    >
      <Facts row={row} backend={backend} health={health} />
      {mayChange && isProbed && <ProbeNow pool={row.pool} id={row.id} />}
      <Traffic row={row} />
      {health.discovered ? (
        <p class="soft after">
          {health.hold ? 'Held: the last lookup did not list it.' : 'Discovered.'} To drain or disable it, add
          a backend with the same ID and URL.
        </p>
      ) : (
        mayChange && <Actions {...props} />
      )}
    </Section>
  );
}

function Facts({ row, backend, health }: Pick<BackendPanelProps, 'row' | 'backend' | 'health'>) {
  const nowMs = useNow();
  const { since, reason } = row;
  const { availability, vantages } = health;
  const leftMs = row.state === 'ejected' ? (availability?.until ?? 0) - nowMs : 0;
  return (
    <dl class="facts">
      <dt>State</dt>
      <dd>
        <State state={row.state} />
        {since !== null && ` since ${clock.moment(since, nowMs)}`}
        {leftMs > 0 && `, for another ${formatTimeSpan(leftMs)}`}
      </dd>
      <dt>Reason</dt>
      <dd>{reason}</dd>
      {availability?.rule !== undefined && (
        <>
          <dt>Ejection rule</dt>
          <dd class="code">{availability.rule}</dd>
        </>
      )}
      {Object.entries(vantages).map(([vantage, { state, lastProbeAt, lastError }]) => (
        <>
          <dt>{vantage === 'default' ? 'Last check' : `From ${vantage}`}</dt>
          <dd class={lastError === null ? '' : 'bad'}>
            {lastProbeAt === null ? 'none yet' : clock.time(lastProbeAt)}, {lastError ?? state}
          </dd>
        </>
      ))}
      <dt>Weight</dt>
      <dd>{withDefaults(backend).weight}</dd>
      {backend.binding !== undefined && (
        <>
          <dt>Binding</dt>
          <dd class="code">{backend.binding}</dd>
        </>
      )}
    </dl>
  );
}

function ProbeNow({ pool, id }: { readonly pool: string; readonly id: string }) {
  const action = useAction();
  const [seen, setSeen] = useState<{ readonly of: string; readonly text: string } | null>(null);
  const probe = async () => {
    const result = await action.run(() => api.probe(pool));
    if (result === null) return;
    const one = Object.hasOwn(result.backends, id) ? result.backends[id] : undefined;
    const text = one
      ? `${one.error ?? `status ${one.status}`}, after ${formatDecimal(one.tookMs)}${NARROW_SPACE}ms`
      : 'not checked in time';
    setSeen({ of: `${pool}/${id}`, text });
  };
  return (
    <div class="probe">
      <button type="button" class="plain" disabled={action.isBlocked} onClick={() => void probe()}>
        {action.isRunning ? 'Checking …' : 'Run health check'}
      </button>
      <span role="status">{seen?.of === `${pool}/${id}` && !action.isRunning ? seen.text : ''}</span>
      {action.error !== null && <Failure error={action.error} />}
    </div>
  );
}

function Traffic({ row }: { readonly row: BackendRow }) {
  const { value } = useFeed(stats);
  const { seconds, perSecond, p99Ms } = backendSeries(value, row.pool, row.id);
  if (seconds.length === 0) return null;
  const busy = scaleOf([perSecond], 10);
  const slow = scaleOf([p99Ms], 10);
  return (
    <div class="plots two">
      <Plot
        name="Requests/s"
        seconds={seconds}
        lines={[{ name: 'requests/s', points: perSecond }]}
        scale={busy}
        marks={{ reference: compact(busy.mark) }}
        now={row.perSecond}
        format={formatDecimal}
      />
      <Plot
        name="Latency, p99"
        seconds={seconds}
        lines={[{ name: 'p99', points: p99Ms }]}
        scale={slow}
        marks={{ reference: duration(slow.mark) }}
        now={row.p99Ms}
        format={(value) => (value === null ? '–' : `${formatDecimal(value)}${NARROW_SPACE}ms`)}
      />
    </div>
  );
}

const FORMS = [
  { name: 'Change weight', Form: ChangeWeight, text: 'Gives it a larger or smaller share of the traffic.' },
  {
    name: 'Remove',
    Form: RemoveBackend,
    text: 'Deletes it from the pool. To let its sticky sessions end, drain it first.',
  },
];

function Actions({ target, pool, row, backend, preview, onPreview, situationAfter }: BackendPanelProps) {
  const next = target.current.version + 1;
  const [open, setOpen] = useState<string | null>(null);
  const action = useAction();
  const { state } = withDefaults(backend);
  return (
    <>
      <ul class="acts">
        {actionsFor(state, isProblem(row.state) && row.state !== 'slow').map((name) => (
          <Act
            key={`${row.pool}/${row.id} ${name}`}
            row={row}
            name={name}
            situation={situationAfter(name)}
            isPreview={preview === name}
            onPreview={onPreview}
            action={action}
          />
        ))}
        {FORMS.map(({ name, Form, text }) => (
          <li key={name}>
            <button
              type="button"
              class={Form === RemoveBackend ? 'do danger' : 'do'}
              aria-expanded={name === open}
              onClick={() => setOpen(name === open ? null : name)}
            >
              {name}
            </button>
            <p>{text}</p>
            {name === open && (
              <Form target={target} pool={pool} backend={backend} onClose={() => setOpen(null)} />
            )}
          </li>
        ))}
      </ul>
      {action.error !== null && <Failure error={action.error} />}
      <p class="soft after">Each creates configuration {next}. A rollback undoes it.</p>
    </>
  );
}

interface ActProps {
  readonly row: BackendRow;
  readonly name: ActionName;
  readonly situation: Situation;
  readonly isPreview: boolean;
  readonly onPreview: (action: ActionName | null) => void;
  readonly action: Action;
}

/** The first click shows what would happen, by the edge's own dry run as well; the second does it. */
function Act({ row, name, situation, isPreview, onPreview, action }: ActProps) {
  const [warnings, setWarnings] = useState<DryRun['warnings']>([]);
  const click = async () => {
    if (isPreview) {
      if ((await action.run(() => api.setBackend(row.pool, row.id, name))) !== null) onPreview(null);
      return;
    }
    onPreview(name);
    setWarnings([]);
    const tried = await action.run(() => api.setBackend(row.pool, row.id, name, { dryRun: true }));
    setWarnings(tried?.warnings ?? []);
  };
  const title = ACTIONS[name].name;
  return (
    <li>
      <ConfirmButton isArmed={isPreview} isDisabled={action.isBlocked} onClick={() => void click()}>
        {isPreview ? `${title} now` : title}
      </ConfirmButton>
      <div>
        <ConsequenceText consequence={consequenceOf(name, situation)} />
        {isPreview && <Warnings warnings={warnings} />}
        {isPreview && <ReplacementNote />}
        {isPreview && (
          <button type="button" class="plain" onClick={() => onPreview(null)}>
            Cancel
          </button>
        )}
      </div>
    </li>
  );
}

/** A name and its share stay in one line. */
function ConsequenceText({ consequence: { text, takers } }: { readonly consequence: Consequence }) {
  return (
    <p>
      {text}
      {takers.map((taker, index) => (
        <span key={taker}>
          <span class="whole">{taker}</span>
          {index === takers.length - 1 ? '.' : index === takers.length - 2 ? ' and ' : ', '}
        </span>
      ))}
    </p>
  );
}
