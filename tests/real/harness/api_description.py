"""Checks requests and responses against an OpenAPI 3 or Swagger 2 description."""

import functools
import json
import re

TYPES = {
    "object": dict,
    "array": list,
    "string": str,
    "integer": int,
    "number": (int, float),
    "boolean": bool,
}


class Description:
    """Unknown properties are errors. Only requests need the required ones: stubs return a subset."""

    @staticmethod
    @functools.cache
    def load(path):
        return Description(json.loads(path.read_text()))

    def __init__(self, document):
        self.document = document

    def problems(self, method, path, query, body, status, response):
        operation = self._operation(method.lower(), path)
        if not operation:
            return [f"{method} {path} is not described"]
        parameters = [self._resolve(parameter) for parameter in operation.get("parameters", [])]
        known = {parameter["name"]: parameter.get("schema", parameter) for parameter in parameters}
        found = [f"unknown parameter {name}" for name in query if name not in known]
        found += [
            f"{name}={value}"
            for name, value in query.items()
            if value not in known.get(name, {}).get("enum", [value])
        ]
        if body is not None:
            in_body = next((parameter for parameter in parameters if parameter["in"] == "body"), None)
            found += self._check(body, self._schema(operation.get("requestBody", in_body)), "request", True)
        successes = [answer for code, answer in operation["responses"].items() if str(code).startswith("2")]
        if status < 300:
            schema = self._schema(successes[0])
            # GitLab describes some lists by the schema of one item.
            is_item = isinstance(response, list) and self._resolve(schema).get("type") != "array"
            found += self._check(
                response, {"type": "array", "items": schema} if is_item else schema, "response", False
            )
        return [f"{method} {path}: {problem}" for problem in found]

    def _operation(self, method, path):
        for template, operations in self.document["paths"].items():
            if method in operations and re.fullmatch(
                re.sub(r"\\\{[^/]+\\\}", "[^/]+", re.escape(template)), path
            ):
                return operations[method]
        return None

    def _schema(self, holder):
        holder = self._resolve(holder)
        return holder.get("schema") or holder["content"]["application/json"]["schema"]

    def _resolve(self, node):
        while "$ref" in node:
            node = functools.reduce(dict.get, node["$ref"].split("/")[1:], self.document)
        return node

    def _check(self, value, schema, place, is_request):
        schema = self._resolve(schema)
        if value is None:
            return [] if schema.get("nullable") or "swagger" in self.document else [f"{place} is null"]
        if choices := schema.get("oneOf") or schema.get("anyOf") or schema.get("allOf"):
            return min((self._check(value, choice, place, is_request) for choice in choices), key=len)
        if not isinstance(value, TYPES.get(schema.get("type"), object)) or value not in schema.get(
            "enum", [value]
        ):
            return [f"{place} cannot be {value!r}"]
        if isinstance(value, list):
            return [
                problem for item in value for problem in self._check(item, schema["items"], place, is_request)
            ]
        if not isinstance(value, dict):
            return []
        properties = schema.get("properties", {})
        found = [f"{place}.{name} is unknown" for name in value if name not in properties]
        found += [
            f"{place}.{name} is missing"
            for name in schema.get("required", [])
            if is_request and name not in value
        ]
        for name in value.keys() & properties.keys():
            found += self._check(value[name], properties[name], f"{place}.{name}", is_request)
        return found
