//! The values of columns and parameters.

/// A null has a type, because PostgreSQL derives a statement's parameter types from its first execution.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Value {
    Text(Option<String>),
    Integer(Option<i64>),
}

impl Value {
    pub(crate) const fn is_null(&self) -> bool {
        matches!(self, Self::Text(None) | Self::Integer(None))
    }
}

/// A type that can be bound as a query parameter.
pub(crate) trait Bind {
    const NULL: Value;

    fn into_value(self) -> Value;
}

macro_rules! bind {
    ($variant:ident: $($type:ty),*) => {$(
        impl Bind for $type {
            const NULL: Value = Value::$variant(None);

            fn into_value(self) -> Value {
                Value::$variant(Some(self.into()))
            }
        }
    )*};
}

bind!(Text: String, &str);
bind!(Integer: i64, u32, bool);

impl<T: Bind> Bind for Option<T> {
    const NULL: Value = T::NULL;

    fn into_value(self) -> Value {
        self.map_or(T::NULL, T::into_value)
    }
}

impl<T: Bind + Clone> Bind for &T {
    const NULL: Value = T::NULL;

    fn into_value(self) -> Value {
        self.clone().into_value()
    }
}
