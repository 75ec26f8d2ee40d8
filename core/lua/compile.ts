// The entry point of the Lua 5.1 interpreter that runs Redis scripts. It compiles statements and functions to
// JavaScript closures, which charge the script's step budget as they run.
import type * as ast from 'luaparse';
import { allocate, spend } from './budget.ts';
import { errorAt, type Site } from './calls.ts';
import {
  type Compilation,
  compileExpression,
  compileExpressionList,
  type Field,
  field,
  functionCall,
  nested,
  type SingleValueExpression,
  siteOf,
} from './expressions.ts';
import { assign, call, toNumber } from './operators.ts';
import { cellOf, type Environment, Frame, Scope } from './scope.ts';
import { firstLine, LuaSyntaxError, parse } from './syntax.ts';
import { isTrue, type LuaFunction, NOTHING, type Value } from './values.ts';

const CLOSURE_BYTES = 192;
const UPVALUE_BYTES = 48;

const BREAK: readonly Value[] = [];

/**
 * A compiled statement. It returns BREAK, the results of a `return`, or undefined to continue with the next statement.
 */
type Run = (frame: Frame) => readonly Value[] | undefined;

/** A compiled script. It holds no state of a run, so it can be cached and run again. */
export type Program = (environment: Environment) => LuaFunction;

/** Throws a LuaSyntaxError. */
export function compile(source: string): Program {
  const c: Compilation = {
    source,
    scope: new Scope(),
    depth: 0,
    nodes: 0,
    compileFunction: (node) => closure(c, node),
  };
  const body = block(c, parse(source).body);
  return (environment) => () => body(new Frame(environment, [])) ?? NOTHING;
}

function closure(c: Compilation, node: ast.FunctionDeclaration): SingleValueExpression {
  const { scope: outer, nodes } = c;
  const scope = new Scope(outer);
  const isMethod = node.identifier?.type === 'MemberExpression' && node.identifier.indexer === ':';
  const names = node.parameters.flatMap((parameter) =>
    parameter.type === 'Identifier' ? parameter.name : [],
  );
  const hasVarargs = names.length < node.parameters.length;
  const count = (isMethod ? ['self', ...names] : names).map((name) =>
    scope.declare(name, firstLine(node)),
  ).length;
  c.scope = scope;
  const body = block(c, node.body);
  const captured = [...scope.captured.values()].map(({ outer }) => outer);
  [c.scope, c.nodes] = [outer, nodes + captured.length];
  return (parent) => {
    allocate(CLOSURE_BYTES + UPVALUE_BYTES * captured.length);
    const { environment } = parent;
    const upvalues = captured.map((variable) => cellOf(parent, variable));
    return (args) => {
      spend(count);
      const frame = new Frame(environment, upvalues);
      for (let i = 0; i < count; i++) frame.locals[i] = { value: args[i] };
      if (hasVarargs) frame.varargs = args.slice(count);
      return body(frame) ?? NOTHING;
    };
  };
}

const block = (c: Compilation, nodes: readonly ast.Statement[]): Run =>
  c.scope.block(() => sequence(c, nodes));

/** Returns the result of `compile` and its cost in steps. Nested blocks charge their own cost. */
function withCost<T>(c: Compilation, compile: () => T): [T, number] {
  const before = c.nodes;
  const compiled = compile();
  const cost = c.nodes - before;
  c.nodes = before;
  return [compiled, cost];
}

function sequence(c: Compilation, nodes: readonly ast.Statement[]): Run {
  const statements = nodes.map((node) => {
    const [run, cost] = withCost(c, () => nested(c, node, () => statement(c, node)));
    return { run, cost };
  });
  return (frame) => {
    for (let i = 0; i < statements.length; i++) {
      const { run, cost } = statements[i] as (typeof statements)[number];
      spend(cost);
      const outcome = run(frame);
      if (outcome !== undefined) return outcome;
    }
    return undefined;
  };
}

function statement(c: Compilation, node: ast.Statement): Run {
  switch (node.type) {
    case 'LocalStatement':
      return declaration(c, node);
    case 'AssignmentStatement':
      return assignment(c, node.variables, node.init);
    case 'FunctionDeclaration':
      return functionStatement(c, node);
    case 'CallStatement': {
      const run = functionCall(c, node.expression);
      return (frame) => void run(frame);
    }
    case 'ReturnStatement':
      return compileExpressionList(c, node.arguments);
    case 'BreakStatement':
      return () => BREAK;
    case 'DoStatement':
      return block(c, node.body);
    case 'IfStatement':
      return branches(c, node);
    case 'WhileStatement':
      return whileLoop(c, node);
    case 'RepeatStatement':
      return c.scope.block(() => repeatLoop(c, node));
    case 'ForNumericStatement':
      return c.scope.block(() => numericLoop(c, node));
    case 'ForGenericStatement':
      return c.scope.block(() => genericLoop(c, node));
    default:
      throw new LuaSyntaxError(firstLine(node), 'unexpected symbol');
  }
}

function declare(
  c: Compilation,
  names: readonly ast.Identifier[],
): (frame: Frame, values: readonly Value[]) => void {
  const [first = 0] = names.map((node) => c.scope.declare(node.name, firstLine(node)));
  const { length } = names;
  return (frame, values) => {
    spend(length);
    for (let i = 0; i < length; i++) frame.locals[first + i] = { value: values[i] };
  };
}

function declaration(c: Compilation, node: ast.LocalStatement): Run {
  const [name, init] = [node.variables[0], node.init[0]];
  if (name && init && node.variables.length === 1 && node.init.length === 1) {
    const value = compileExpression(c, init);
    const slot = c.scope.declare(name.name, firstLine(name));
    c.nodes++;
    return (frame) => {
      frame.locals[slot] = { value: value(frame) };
      return undefined;
    };
  }
  const values = compileExpressionList(c, node.init);
  const bind = declare(c, node.variables);
  return (frame) => void bind(frame, values(frame));
}

/**
 * Compiles an assignment target. The result evaluates the target's table and key, and returns a function that stores a
 * value there.
 */
function target(c: Compilation, node: ast.Identifier | Field): (frame: Frame) => (value: Value) => void {
  c.nodes += 2;
  if (node.type !== 'Identifier') {
    const [object, key, site] = field(c, node);
    return (frame) => {
      const [table, name] = [object(frame), key(frame)];
      return (value) => assign(table, name, value, site);
    };
  }
  const [{ name }, site] = [node, siteOf(c, node)];
  const variable = c.scope.resolve(name, site.line);
  return (frame) => (value) => {
    if (variable) cellOf(frame, variable).value = value;
    else assign(frame.environment.globals, name, value, site);
  };
}

/** The most usual statement needs neither a list of values nor a closure for its target. */
function singleAssignment(c: Compilation, node: ast.Identifier | Field, init: ast.Expression): Run {
  c.nodes += 2;
  if (node.type !== 'Identifier') {
    const [object, key, site] = field(c, node);
    const value = compileExpression(c, init);
    return (frame) => void assign(object(frame), key(frame), value(frame), site);
  }
  const [{ name }, site] = [node, siteOf(c, node)];
  const variable = c.scope.resolve(name, site.line);
  const value = compileExpression(c, init);
  if (!variable) return (frame) => void assign(frame.environment.globals, name, value(frame), site);
  return (frame) => {
    const given = value(frame);
    cellOf(frame, variable).value = given;
    return undefined;
  };
}

function assignment(
  c: Compilation,
  nodes: readonly (ast.Identifier | Field)[],
  init: readonly ast.Expression[],
): Run {
  if (nodes[0] && init[0] && nodes.length === 1 && init.length === 1)
    return singleAssignment(c, nodes[0], init[0]);
  const targets = nodes.map((node) => target(c, node));
  const values = compileExpressionList(c, init);
  return (frame) => {
    const stores = targets.map((prepare) => prepare(frame));
    const given = values(frame);
    for (let i = stores.length - 1; i >= 0; i--) stores[i]?.(given[i]);
    return undefined;
  };
}

function functionStatement(c: Compilation, node: ast.FunctionDeclaration): Run {
  const name = node.identifier as ast.Identifier | ast.MemberExpression;
  const bind = node.isLocal && name.type === 'Identifier' ? declare(c, [name]) : undefined;
  const store = assignment(c, [name], [node]);
  return (frame) => {
    bind?.(frame, NOTHING);
    return store(frame);
  };
}

function branches(c: Compilation, node: ast.IfStatement): Run {
  const clauses = node.clauses.map((clause) => ({
    condition: clause.type === 'ElseClause' ? undefined : compileExpression(c, clause.condition),
    body: block(c, clause.body),
  }));
  return (frame) => {
    for (const { condition, body } of clauses) {
      if (condition === undefined || isTrue(condition(frame))) return body(frame);
    }
    return undefined;
  };
}

const afterLoop = (outcome: readonly Value[]) => (outcome === BREAK ? undefined : outcome);

function whileLoop(c: Compilation, node: ast.WhileStatement): Run {
  const [condition, cost] = withCost(c, () => compileExpression(c, node.condition));
  const body = block(c, node.body);
  return (frame) => {
    for (spend(cost); isTrue(condition(frame)); spend(cost)) {
      const outcome = body(frame);
      if (outcome !== undefined) return afterLoop(outcome);
    }
    return undefined;
  };
}

function repeatLoop(c: Compilation, node: ast.RepeatStatement): Run {
  const body = sequence(c, node.body);
  const [condition, cost] = withCost(c, () => compileExpression(c, node.condition));
  return (frame) => {
    do {
      const outcome = body(frame);
      if (outcome !== undefined) return afterLoop(outcome);
      spend(cost);
    } while (!isTrue(condition(frame)));
    return undefined;
  };
}

function numericLoop(c: Compilation, node: ast.ForNumericStatement): Run {
  const [from, to, by] = [
    compileExpression(c, node.start),
    compileExpression(c, node.end),
    node.step ? compileExpression(c, node.step) : () => 1,
  ];
  const site = siteOf(c, node.step ?? node.end);
  const slot = c.scope.declare(node.variable.name, site.line);
  const body = block(c, node.body);
  return (frame) => {
    const start = toNumber(from(frame));
    const limit = toNumber(to(frame));
    const step = toNumber(by(frame));
    if (start === undefined) throw errorAt(site, "'for' initial value must be a number");
    if (limit === undefined) throw errorAt(site, "'for' limit must be a number");
    if (step === undefined) throw errorAt(site, "'for' step must be a number");
    // Lua begins a step before the start, which shows in rounding.
    for (let value = start - step + step; step > 0 ? value <= limit : limit <= value; value += step) {
      spend(1);
      frame.locals[slot] = { value };
      const outcome = body(frame);
      if (outcome !== undefined) return afterLoop(outcome);
    }
    return undefined;
  };
}

function genericLoop(c: Compilation, node: ast.ForGenericStatement): Run {
  const iterators = compileExpressionList(c, node.iterators);
  const site: Site = { line: firstLine(node), operands: [], name: '(for generator)' };
  const bind = declare(c, node.variables);
  const body = block(c, node.body);
  return (frame) => {
    const [next, state, first] = iterators(frame);
    for (let control = first; ; ) {
      const values = call(next, [state, control], site);
      control = values[0];
      if (control === undefined) return undefined;
      bind(frame, values);
      const outcome = body(frame);
      if (outcome !== undefined) return afterLoop(outcome);
    }
  };
}
