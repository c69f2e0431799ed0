"""Prints random calculations with the results of Python's `decimal`, as {schema, rules: {rule: [[record, code]]}}.

The code is that of the check's failure, or null. `TEST_SEED` and `TEST_CALCULATIONS` choose the cases.
"""

import json
import operator
import os
import random
from collections.abc import Callable
from decimal import ROUND_HALF_EVEN, ROUND_HALF_UP, Decimal, getcontext

getcontext().prec = 200
random.seed(os.environ.get("TEST_SEED", "1"))
Operation = Callable[[Decimal, Decimal], Decimal]


def divide(a: Decimal, b: Decimal) -> Decimal:
    quotient = (a / b).quantize(Decimal("1e-18"), ROUND_HALF_EVEN)
    return Decimal("1e38") if quotient != a / b and abs(quotient) >= 10**20 else quotient


OPERATIONS: dict[str, Operation] = {
    "self.a + self.b": operator.add,
    "self.a - self.b": operator.sub,
    "self.a * self.b": operator.mul,
    "self.a / self.b": divide,
    "self.a % self.b": operator.mod,
    "min(self.a, self.b)": min,
    "round(self.a, self.b)": lambda a, b: a.quantize(10**-b, ROUND_HALF_UP),
    "roundEven(self.a, self.b)": lambda a, b: a.quantize(10**-b, ROUND_HALF_EVEN),
}


def operand() -> str | float:
    digits = random.choice([2, 6, 15, 17, 38, random.randint(1, 38)])
    edges = [0, 10**digits - 1, 10 ** (digits - 1), 2 ** random.randrange(126), 5 ** random.randrange(54)]
    units = random.choice(edges) if random.random() < 0.4 else random.randrange(10**digits)
    number = Decimal(random.choice([units, -units])).scaleb(-random.randint(0, random.choice([4, 19, 38])))
    return float(number) if 1e-20 < abs(number) < 2**52 and random.random() < 0.5 else f"{number:f}"


def case(source: str, operation: Operation) -> tuple[dict[str, str | float], str | None]:
    a, b = operand(), operand()
    if source.startswith("round"):
        b = max(0, -int(Decimal(str(a)).as_tuple().exponent) - random.choice([-1, 1, 1, 2, 20]))
    try:
        result = f"{(operation(Decimal(str(a)), Decimal(str(b))) + 0).normalize():f}"
    except ArithmeticError:
        return {"a": a, "b": b, "result": ""}, "check-division-by-zero"
    if len(result.lstrip("-0").replace(".", "")) > 38:
        return {"a": a, "b": b, "result": ""}, "check-overflow"
    is_wrong = random.random() < 0.02
    return {"a": a, "b": b, "result": result + "1" * is_wrong}, "check-failed" if is_wrong else None


count = int(os.environ.get("TEST_CALCULATIONS", "1000"))
amount = {"type": ["string", "number"], "format": "decimal"}
rules = {f"string({one}) == self.result": [case(one, OPERATIONS[one]) for _ in range(count)] for one in OPERATIONS}
print(json.dumps({"schema": {"properties": {"a": amount, "b": amount, "result": {"type": "string"}}}, "rules": rules}))
