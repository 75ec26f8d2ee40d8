// Compiles Lua expressions to JavaScript closures, for the statement compiler in compile.ts. No JavaScript source is
// ever generated.
import type * as ast from 'luaparse';
import { NESTING_MAX, spend } from './budget.ts';
import type { Site } from './calls.ts';
import {
  ARITHMETIC,
  type Arithmetic,
  arithmetic,
  call,
  concatenate,
  equals,
  index,
  isLess,
  lengthOf,
  NEGATION,
  rawSet,
} from './operators.ts';
import type { Cell, Frame, Scope } from './scope.ts';
import { firstLine, isParenthesized, lastLine, stringOf, tooDeep } from './syntax.ts';
import { isTrue, Table, type Value } from './values.ts';

export type SingleValueExpression = (frame: Frame) => Value;
export type MultiValueExpression = (frame: Frame) => readonly Value[];

export interface Compilation {
  readonly source: string;
  scope: Scope;
  depth: number;
  /** The number of syntax nodes compiled so far. A statement costs one step for each of its nodes. */
  nodes: number;
  compileFunction(node: ast.FunctionDeclaration): SingleValueExpression;
}

type Call = ast.CallExpression | ast.TableCallExpression | ast.StringCallExpression;
export type Field = ast.MemberExpression | ast.IndexExpression;

const isCall = (node: ast.Expression): node is Call => node.type.endsWith('CallExpression');

export function nested<T>(c: Compilation, node: ast.Node, compile: () => T): T {
  c.nodes++;
  if (++c.depth > NESTING_MAX) throw tooDeep(firstLine(node));
  const compiled = compile();
  c.depth--;
  return compiled;
}

export const compileExpression = (c: Compilation, node: ast.Expression): SingleValueExpression =>
  nested(c, node, () => valueOfNode(c, node));

const constant =
  (value: Value): SingleValueExpression =>
  () =>
    value;

function valueOfNode(c: Compilation, node: ast.Expression): SingleValueExpression {
  switch (node.type) {
    case 'NilLiteral':
      return constant(undefined);
    case 'BooleanLiteral':
    case 'NumericLiteral':
      return constant(node.value);
    case 'StringLiteral':
      return constant(stringOf(node.raw));
    case 'VarargLiteral':
      return (frame) => frame.varargs[0];
    case 'Identifier':
      return variable(c, node);
    case 'MemberExpression':
    case 'IndexExpression': {
      const [object, key, site] = field(c, node);
      return (frame) => index(object(frame), key(frame), site, frame.environment.strings);
    }
    case 'FunctionDeclaration':
      return c.compileFunction(node);
    case 'TableConstructorExpression':
      return table(c, node);
    case 'UnaryExpression':
      return unary(c, node);
    case 'LogicalExpression':
    case 'BinaryExpression':
      return binary(c, node);
    default: {
      const results = functionCall(c, node);
      return (frame) => results(frame)[0];
    }
  }
}

/**
 * Compiles a call or `...` at the end of a list, where it expands to all its values. Returns undefined for an
 * expression with a single value.
 */
function expansion(c: Compilation, node: ast.Expression, inCall?: Call): MultiValueExpression | undefined {
  if (!isCall(node) && node.type !== 'VarargLiteral') return undefined;
  if (isParenthesized(c.source, node, inCall)) return undefined;
  if (isCall(node)) return nested(c, node, () => functionCall(c, node));
  return ({ varargs }) => {
    spend(varargs.length);
    return varargs;
  };
}

export function compileExpressionList(
  c: Compilation,
  nodes: readonly ast.Expression[],
  inCall?: Call,
): MultiValueExpression {
  const last = nodes.at(-1);
  const rest = last && expansion(c, last, inCall);
  const firsts = (rest ? nodes.slice(0, -1) : nodes).map((node) => compileExpression(c, node));
  if (rest && firsts.length === 0) return rest;
  // A literal has the right size at once, while `push` allocates spare capacity.
  const [a, b, third] = firsts;
  if (!rest && a && firsts.length <= 3) {
    if (!b) return (frame) => [a(frame)];
    return third ? (frame) => [a(frame), b(frame), third(frame)] : (frame) => [a(frame), b(frame)];
  }
  return (frame) => {
    const values: Value[] = [];
    for (const first of firsts) values.push(first(frame));
    if (rest) for (const value of rest(frame)) values.push(value);
    return values;
  };
}

function nameOf(node: ast.Expression): string | undefined {
  if (node.type === 'Identifier') return node.name;
  if (node.type === 'MemberExpression') return node.identifier.name;
  if (node.type !== 'IndexExpression') return undefined;
  return node.index.type === 'StringLiteral' ? stringOf(node.index.raw) : '?';
}

/** Describes an operand as Lua's error messages do. */
function describeOperand(c: Compilation, node: ast.Expression): string | undefined {
  const name = nameOf(node);
  if (name === undefined) return undefined;
  if (node.type === 'Identifier')
    return `${c.scope.resolve(name, firstLine(node))?.kind ?? 'global'} '${name}'`;
  return `${node.type === 'MemberExpression' && node.indexer === ':' ? 'method' : 'field'} '${name}'`;
}

export const siteOf = (c: Compilation, node: ast.Node, ...operands: ast.Expression[]): Site => ({
  line: lastLine(node),
  operands: operands.map((operand) => describeOperand(c, operand)),
});

function variable(c: Compilation, node: ast.Identifier): SingleValueExpression {
  const found = c.scope.resolve(node.name, firstLine(node));
  if (found) {
    const { kind, slot } = found;
    if (kind === 'local') return (frame) => (frame.locals[slot] as Cell).value;
    return (frame) => (frame.upvalues[slot] as Cell).value;
  }
  const [{ name }, site] = [node, siteOf(c, node)];
  return (frame) => index(frame.environment.globals, name, site);
}

export const field = (
  c: Compilation,
  node: Field,
): [object: SingleValueExpression, key: SingleValueExpression, site: Site] => [
  compileExpression(c, node.base),
  node.type === 'MemberExpression' ? constant(node.identifier.name) : compileExpression(c, node.index),
  siteOf(c, node, node.base),
];

export function functionCall(c: Compilation, node: Call): MultiValueExpression {
  const { base } = node;
  const args =
    node.type === 'CallExpression'
      ? compileExpressionList(c, node.arguments, node)
      : compileExpressionList(c, [node.type === 'TableCallExpression' ? node.arguments : node.argument]);
  const isMethod = base.type === 'MemberExpression' && base.indexer === ':';
  const site: Site = { ...siteOf(c, base, base), name: nameOf(base), isMethod };
  if (!isMethod) {
    const callee = compileExpression(c, base);
    return (frame) => call(callee(frame), args(frame), site);
  }
  const [object, key, keySite] = field(c, base);
  return (frame) => {
    const self = object(frame);
    return call(index(self, key(frame), keySite, frame.environment.strings), [self, ...args(frame)], site);
  };
}

function table(c: Compilation, node: ast.TableConstructorExpression): SingleValueExpression {
  const last = node.fields.at(-1);
  const rest = last?.type === 'TableValue' ? expansion(c, last.value) : undefined;
  const fields = (rest ? node.fields.slice(0, -1) : node.fields).map((entry) => {
    const value = compileExpression(c, entry.value);
    if (entry.type === 'TableValue') return { value };
    const key = entry.type === 'TableKey' ? compileExpression(c, entry.key) : constant(entry.key.name);
    return { key, value, site: siteOf(c, entry) };
  });
  return (frame) => {
    const made = new Table();
    const elements: Value[] = [];
    for (const { key, value, site } of fields) {
      if (key) rawSet(made, key(frame), value(frame), site);
      else elements.push(value(frame));
    }
    if (rest) for (const value of rest(frame)) elements.push(value);
    made.setElements(elements);
    return made;
  };
}

function unary(c: Compilation, node: ast.UnaryExpression): SingleValueExpression {
  const [operand, site] = [compileExpression(c, node.argument), siteOf(c, node, node.argument)];
  if (node.operator === 'not') return (frame) => !isTrue(operand(frame));
  if (node.operator === '#') return (frame) => lengthOf(operand(frame), site);
  return (frame) => {
    const value = operand(frame);
    return arithmetic(NEGATION, value, value, site);
  };
}

type Binary = ast.BinaryExpression | ast.LogicalExpression;

/** Compiles a chain such as `a + b + c` to a loop, because Lua does not count it as nesting. */
function binary(c: Compilation, node: Binary): SingleValueExpression {
  const chain: Binary[] = [];
  let left: ast.Expression = node;
  for (; left.type === 'BinaryExpression' || left.type === 'LogicalExpression'; left = left.left) {
    chain.push(left);
  }
  c.nodes += chain.length;
  const first = compileExpression(c, left);
  const operations = chain.reverse().map((link) => operation(c, link));
  const [only] = operations;
  if (only && operations.length === 1) return (frame) => only(first(frame), frame);
  return (frame) => {
    let value = first(frame);
    for (const apply of operations) value = apply(value, frame);
    return value;
  };
}

function operation(c: Compilation, node: Binary): (left: Value, frame: Frame) => Value {
  const [right, site] = [compileExpression(c, node.right), siteOf(c, node, node.left, node.right)];
  switch (node.operator) {
    case 'and':
      return (left, frame) => (isTrue(left) ? right(frame) : left);
    case 'or':
      return (left, frame) => (isTrue(left) ? left : right(frame));
    case '..':
      return (left, frame) => concatenate(left, right(frame), site);
    case '==':
      return (left, frame) => equals(left, right(frame), site);
    case '~=':
      return (left, frame) => !equals(left, right(frame), site);
    case '<':
      return (left, frame) => isLess(left, right(frame), site);
    case '<=':
      return (left, frame) => isLess(left, right(frame), site, true);
    case '>':
      return (left, frame) => isLess(right(frame), left, site);
    case '>=':
      return (left, frame) => isLess(right(frame), left, site, true);
    default: {
      const operator = ARITHMETIC[node.operator] as Arithmetic;
      return (left, frame) => arithmetic(operator, left, right(frame), site);
    }
  }
}
