// Sets a variable until the end of the scope, which an exception may cause.
#pragma once

#include <utility>

namespace torc {

template <class T>
class TemporaryValue {
  public:
    TemporaryValue(T& variable, T value) : variable_(variable), usual_(std::exchange(variable, value)) {}
    ~TemporaryValue() { variable_ = usual_; }
    TemporaryValue(const TemporaryValue&) = delete;
    TemporaryValue& operator=(const TemporaryValue&) = delete;

  private:
    T& variable_;
    const T usual_;
};

}  // namespace torc
