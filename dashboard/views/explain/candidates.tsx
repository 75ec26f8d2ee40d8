// The Explain view's table of the backends that the load-balancing strategy considered for a request, in its order. For
// a large pool it starts with only the first ones and those that would be tried.
import type { Explained, ExplainedCandidate, Explanation } from '../../../core/api/explain.ts';
import { linkTo } from '../../browser/route.ts';
import { Section } from '../../parts/section.tsx';
import { useShown } from '../../parts/show-all.tsx';
import { count } from '../../words/numbers.ts';
import { candidateSummary } from './candidate-summary.ts';

const SHOWN = 8;

export function Candidates({ explained }: { readonly explained: Explained | Explanation }) {
  const { candidates, chosen, plan, configVersion } = explained;
  const isTried = ({ backend }: ExplainedCandidate) =>
    backend === chosen || (plan?.backends?.includes(backend) ?? false);
  const { shown, showAll } = useShown(candidates, SHOWN, 'candidates', isTried);
  const omitted = 'candidatesOmitted' in explained ? explained.candidatesOmitted : 0;
  const note =
    plan === null ? '' : `up to ${count(plan.attemptsMax, 'attempt')}, configuration ${configVersion}`;
  return (
    <Section title="Candidates" note={note}>
      {candidates.length + omitted > SHOWN && <p class="summary">{candidateSummary(candidates, omitted)}</p>}
      <table>
        <thead>
          <tr>
            <th>Order</th>
            <th>Backend</th>
            <th>Eligible</th>
            <th class="num wide">Score</th>
            <th>Reason</th>
          </tr>
        </thead>
        <tbody>
          {shown.map((candidate) => {
            const { backend, order, accepted, reason, score } = candidate;
            return (
              <tr key={backend} class={backend === chosen ? 'strong' : ''}>
                <td>{order}</td>
                <th scope="row" class="named">
                  <a class="cut" href={linkTo('pools', explained.pool ?? '', backend)} title={backend}>
                    {backend}
                  </a>
                </th>
                <td>{accepted ? 'yes' : <span class="bad">no</span>}</td>
                <td class="num wide">{score === null ? '–' : Number(score.toPrecision(3))}</td>
                <td>
                  {backend === chosen ? <b>chosen, {reason}</b> : reason}
                  {backend !== chosen && isTried(candidate) && <span class="soft">, used for a retry</span>}
                </td>
              </tr>
            );
          })}
        </tbody>
      </table>
      {showAll}
    </Section>
  );
}
